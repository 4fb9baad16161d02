"""The errors of the package, by what the caller may assume afterwards."""


class Error(Exception):
    """The base of the other errors."""


class RequestError(Error):
    """A node has refused the request, or no node has taken it in time. The request had no effect."""

    def __init__(self, message: str, status: int | None = None) -> None:
        super().__init__(message)
        self.status = status  # of the last response, if there was one


class StatementError(Error):
    """The cluster has run the request, and a statement or a row has failed."""

    def __init__(self, message: str, index: int | None = None, code: int | None = None) -> None:
        super().__init__(message)
        self.index = index  # of the first statement or row that has failed
        self.code = code  # SQLite's extended result code


class OutcomeUnknown(Error):
    """The write may be stored, now or later. Repeat it only with `key`."""

    def __init__(self, message: str, key: str = "") -> None:
        super().__init__(message)
        self.key = key


class BufferFull(Error):
    """The buffer has reached its bound, or its disk is full. It has taken none of the new rows."""
