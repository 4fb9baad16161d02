"""A client for the write queue of rqlite++. docs/guides/clients.md in its repository is the guide."""

from .buffer import Buffer
from .client import Client
from .errors import BufferFull, Error, OutcomeUnknown, RequestError, StatementError
from .values import Level, Parameters, Result, Row, Statement, Value
from .writer import Receipt

__all__ = ["Buffer", "BufferFull", "Client", "Error", "Level", "OutcomeUnknown", "Parameters", "Receipt",
           "RequestError", "Result", "Row", "Statement", "StatementError", "Value"]
