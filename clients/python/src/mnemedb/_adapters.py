"""What the adapters for agent frameworks share."""

from collections.abc import Sequence

from ._client import AsyncClient
from ._errors import Refused
from ._records import Step, StepResult

_TOO_LARGE = 413
_STEPS_MAX = 10_000


def label(name: object) -> str:
    """Returns the label for a framework's name, which unlike a label may be empty. Different names stay different."""
    text = str(name)
    return "~" + text if text[:1] in ("", "~") else text


def name_of(label: str) -> str:
    """Reverses `label`."""
    return label.removeprefix("~")


async def write_all(client: AsyncClient, steps: Sequence[Step]) -> list[StepResult]:
    """Runs the steps in order: in one atomic write if they fit into one, and otherwise in several."""
    if len(steps) <= _STEPS_MAX:
        try:
            return await client.records.write(steps)
        except Refused as error:
            if error.status != _TOO_LARGE or len(steps) == 1:
                raise
    middle = len(steps) // 2
    return await write_all(client, steps[:middle]) + await write_all(client, steps[middle:])
