"""The exceptions of the package. Each survives pickling, so that it can leave a worker process."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any


class Error(Exception):
    """The base of every error that a node or a connection causes."""

    completed: Sequence[Any] = ()
    """The results of `remember_many`, `forget_all` or `erase_namespace` before the failure. Those writes remain."""


class StartFailed(Error):
    """The node of a directory could not be started or stopped."""


class Unavailable(Error):
    """No node served the request in time. Nothing was written."""


class OutcomeUnknown(Error):
    """Time ran out after a write was sent. Repeating the call with `idempotency_key` applies it at most once."""

    def __init__(self, message: str, idempotency_key: str = "") -> None:
        super().__init__(message)
        self.idempotency_key = idempotency_key


class Refused(Error):
    """A node refused the request. `details` is the body of its response.

    Nothing was written, unless `details` has `committed`: then too few federated stores confirmed the write.
    """

    def __init__(self, message: str, status: int = 0, details: Mapping[str, Any] | None = None) -> None:
        super().__init__(message)
        self.status = status
        self.details = details or {}


class InvalidRequest(Refused, ValueError):
    """The request is malformed or too large."""


class PermissionDenied(Refused):
    """The key is missing or invalid, or its grants or a policy forbid the request."""


class NotFound(Refused):
    """The memory does not exist, or the caller may not see it."""


class RateLimited(Refused):
    """A limit was reached, and waiting for it would have exceeded the timeout."""


class PositionGone(Refused):
    """The changes after a position are no longer kept. Read again, and watch from the position of that read."""


class ApprovalPending(Refused):
    """A policy holds the write back until it is approved."""

    @property
    def pending_id(self) -> str:
        """The id to give to `approve` or `mneme pending approve`."""
        return str(self.details["pending_id"])


class Conflict(Refused):
    """A condition does not hold, so nothing was written."""

    @property
    def step(self) -> int | None:
        """The index of the failed step in a write of records."""
        return self.details.get("step")

    @property
    def current_version(self) -> int | None:
        """The version that the record or memory has, or None if it does not exist."""
        return self.details.get("current_version")


class LeaseTaken(Refused):
    """Another holder has the lease."""

    @property
    def holder(self) -> str | None:
        """The agent that holds it."""
        return self.details.get("holder")


class LeaseLost(Refused):
    """The lease has ended. This is not a `Conflict`, because reading again and retrying cannot succeed."""


_BY_STATUS: dict[int, type[Refused]] = {
    202: ApprovalPending,
    400: InvalidRequest,
    401: PermissionDenied,
    403: PermissionDenied,
    404: NotFound,
    409: Conflict,
    410: PositionGone,
    413: InvalidRequest,
    422: InvalidRequest,
    429: RateLimited,
}


def refusal(status: int, details: Mapping[str, Any]) -> Refused:
    """Returns the exception for a node's response."""
    kind = _BY_STATUS.get(status, Refused)
    message = str(details.get("error", f"the node responded with status {status}"))
    if status == 202:
        message = f"the write waits for approval; run `mneme pending approve {details.get('pending_id')}`"
    elif status == 409 and "lease" in details:
        kind = LeaseLost
    return kind(message, status, details)


@contextmanager
def reporting(completed: Sequence[Any], what: str) -> Iterator[None]:
    """Adds the results of a call's earlier writes to its error."""
    try:
        yield
    except Error as error:
        error.completed = completed
        error.args = (f"{error} (the call stopped after {len(completed)} {what})",)
        raise
