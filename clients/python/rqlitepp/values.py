"""Turns Python's values into the JSON of requests, and results back into values."""

import json
import math
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal

from .errors import StatementError

Value = None | int | float | str | bytes
Parameters = Sequence[Value] | Mapping[str, Value]
Statement = str | tuple[str, Parameters]
Row = dict[str, Any]
Level = Literal["none", "weak", "linearizable", "strong", "auto"]

BLOB_LITERAL = re.compile(r"\s*[xX]'([0-9a-fA-F]{2})*'\s*")
# Its group is the name of a parameter. The other branches skip strings, quoted names and comments.
NAMED_PARAMETER = re.compile(
    r"""'[^']*'|"[^"]*"|`[^`]*`|\[[^]]*]|--[^\n]*|/\*.*?\*/|(?<![\w$])[:@$](\w+)""", re.DOTALL)


@dataclass(frozen=True)
class Result:
    rows_affected: int
    last_insert_id: int  # 0 with RETURNING
    rows: list[Row]  # of RETURNING


def encode_rows(rows: Iterable[Mapping[str, object]]) -> bytes:
    if isinstance(rows, Mapping):
        rows = [rows]
    return to_json([{name: checked(value) for name, value in row.items()} for row in rows])


def encode_statements(statements: Iterable[Statement]) -> bytes:
    if isinstance(statements, str):
        raise TypeError("a batch is a list of statements")
    return to_json([each if isinstance(each, str) else with_parameters(*each) for each in statements])


def with_parameters(sql: str, parameters: Parameters) -> list[object]:
    if isinstance(parameters, Mapping):
        # The node would take a missing one for NULL.
        if missing := [name for name in NAMED_PARAMETER.findall(sql) if name and name not in parameters]:
            raise ValueError(f"the parameter {missing[0]} has no value")
        return [sql, {name: parameter(value) for name, value in parameters.items()}]
    if isinstance(parameters, str | bytes):
        raise TypeError("parameters are a list or a dict")
    return [sql, *map(parameter, parameters)]


def parameter(value: object) -> object:
    if isinstance(value, bytes | bytearray | memoryview):
        return f"x'{value.hex()}'"
    if isinstance(value, str) and BLOB_LITERAL.fullmatch(value):
        raise ValueError("the node would take a text of the form x'00' for a BLOB: "
                         "pass its bytes to CAST(? AS TEXT)")
    if value is not None and not isinstance(value, int | float | str):
        raise TypeError(f"SQLite has no type for {type(value).__name__}")
    return checked(value)


def checked(value: object) -> object:
    """Refuses what the node would store as another value."""
    if isinstance(value, int) and not -2**63 <= value < 2**63:
        raise ValueError("an integer has more than 64 bits")
    if isinstance(value, float) and not math.isfinite(value):
        raise ValueError(f"JSON has no number {value}")
    if isinstance(value, bytes | bytearray | memoryview):
        raise TypeError("a row cannot have a BLOB: pass it as a parameter of a statement")
    return value


def to_json(value: object) -> bytes:
    return json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode()


def error_in(body: Mapping[str, Any]) -> StatementError | None:
    for index, result in enumerate(body.get("results", ())):
        if "error" in result:
            code = result.get("error_v2", {}).get("sqlite", {}).get("extended_code")
            return StatementError(result["error"], index, code)
    return StatementError(body["error"]) if "error" in body else None


def decode_result(result: Mapping[str, Any]) -> Result:
    """`result` has the form that the parameters `verbatim` and `blob_array` select."""
    rows = [{name: bytes(value) if isinstance(value, list) else value
             for name, value in zip(result["columns"], values)} for values in result.get("values", ())]
    # With RETURNING, the node reports only the rows.
    return Result(result.get("rows_affected", len(rows)), result.get("last_insert_id", 0), rows)
