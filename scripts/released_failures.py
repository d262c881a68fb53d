"""What fails or differs today from the last release, with the words of CHANGELOG.md that announce the change.

Add an entry only where users gain from the change, and the changelog gives the upgrade step.
"""

# The client tests that fail, as `FILE::TEST`, each with its words.
EXPECTED: dict[str, str] = {}

# The words for each group of differences of `scripts/test-release --compare`, with regular expressions for their names.
DIFFERENCES: dict[str, list[str]] = {}
