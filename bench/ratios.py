"""The ratio of two systems over paired rounds, as the reports print it. `bench/report` has the same rule in awk."""
import statistics
from collections.abc import Sequence

# A range within these bounds is narrow enough to call two systems equal.
NARROW = (0.95, 1.05)


def paired_ratio(ours: Sequence[float], theirs: Sequence[float]) -> str:
    """Returns the median and the range of each round's ratio, with a verdict if the printed range includes 1."""
    ratios = [own / other for own, other in zip(ours, theirs, strict=True) if other]
    if not ratios:
        return "-"
    if len(ratios) == 1:
        return f"{ratios[0]:.2f} (one round)"
    low = round(min(ratios), 2)
    high = round(max(ratios), 2)
    verdict = ""
    if low <= 1 <= high:
        verdict = ", equal" if NARROW[0] <= low and high <= NARROW[1] else ", inconclusive"
    return f"{statistics.median(ratios):.2f} ({low:.2f} to {high:.2f}{verdict})"
