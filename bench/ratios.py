"""The ratio of two systems over paired rounds, as the reports print it. `bench/report` has the same rule in awk."""
import statistics
from collections.abc import Sequence


def paired_ratio(ours: Sequence[float], theirs: Sequence[float]) -> str:
    """Returns the median and the range of each round's ratio, and calls it equal if the printed range includes 1."""
    ratios = [own / other for own, other in zip(ours, theirs, strict=True) if other]
    if not ratios:
        return "-"
    if len(ratios) == 1:
        return f"{ratios[0]:.2f} (one round)"
    low = round(min(ratios), 2)
    high = round(max(ratios), 2)
    verdict = ", equal" if low <= 1 <= high else ""
    return f"{statistics.median(ratios):.2f} ({low:.2f} to {high:.2f}{verdict})"
