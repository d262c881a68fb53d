"""Measures the time from a key in the search field until the results for it are painted.

A single node holds invented memories of 40 words, whose frequencies fall as those of a language do. Questions of three
words from one memory are typed key by key, each key after the results of the one before. The time runs in the page, from
the key's event to the first task after the frame that shows its results. Nothing is asserted."""
import argparse
import itertools
import os
import random
import statistics
import time

from stage import Node, chromium, new_page, until

WATCH = """() => {
  const results = document.querySelector('.results');
  document.addEventListener('keydown', (event) => {
    window.painted = new Promise((done) => {
      const observer = new MutationObserver(() => {
        if (results.dataset.query !== event.target.value && !results.querySelector('[role=alert]')) return;
        observer.disconnect();
        const shown = { rows: results.querySelectorAll('.row').length, error: results.querySelector('[role=alert]')?.textContent };
        requestAnimationFrame(() => setTimeout(() => done({ ...shown, milliseconds: performance.now() - event.timeStamp })));
      });
      observer.observe(results, { childList: true });
    });
  }, true);
}"""


def fill(node, count, chance):
    """Returns a question for each thousand memories."""
    syllables = [first + second for first in "bdfgklmnprstvz" for second in "aeiou"]
    words = list(dict.fromkeys("".join(chance.choices(syllables, k=chance.randint(2, 4))) for _ in range(40_000)))
    weights = list(itertools.accumulate(1 / rank for rank in range(1, len(words) + 1)))
    questions = []
    for start in range(0, count, 1000):
        texts = [chance.choices(words, cum_weights=weights, k=40) for _ in range(min(1000, count - start))]
        answer = node.call("POST", "memories/bulk", [
            {"title": f"{' '.join(text[:4])} {start + place}", "content": " ".join(text[4:]), "tier": "long",
             "namespace": f"team{place % 10}/project{place % 100}"} for place, text in enumerate(texts)])
        assert not answer["errors"], answer
        questions.append(" ".join(chance.sample(texts[0], 3)))
        print(f"\r{start + len(texts)} of {count} memories", end="", flush=True)
    print()
    return questions


def report(name, times):
    cuts = statistics.quantiles(times, n=100, method="inclusive")
    print(f"{name:<28} {len(times):>5} {cuts[49]:>8.0f} {cuts[94]:>8.0f} {max(times):>8.0f}")


def measure(page, questions):
    print(f"{'milliseconds':<28} {'count':>5} {'p50':>8} {'p95':>8} {'max':>8}")
    page.evaluate(WATCH)
    box = page.get_by_role("searchbox")
    for mode in ("Recall", "Search"):
        page.get_by_role("radio", name=mode).check()
        keys = []
        for question in questions:
            box.fill("")
            page.locator('.results[data-query=""]:not([aria-busy])').wait_for()
            for letter in question:
                page.keyboard.press(letter)
                keys.append(page.evaluate("window.painted"))
                assert not keys[-1].get("error"), keys[-1]
        report(f"{mode}, every key", [key["milliseconds"] for key in keys])
        report(f"{mode}, keys with results", [key["milliseconds"] for key in keys if key["rows"]])
    box.fill("")
    turns = []
    for number in range(2, 22):
        page.get_by_role("button", name="Next").focus()
        page.evaluate("document.activeElement.value = ''")
        page.keyboard.press("Enter")
        turns.append(page.evaluate("window.painted")["milliseconds"])
        page.get_by_text(f"Page {number}").wait_for()
    report("Next page", turns)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--memories", type=int, default=100_000, help="at least 1000")
    parser.add_argument("--model", action="store_true", help="recall by meaning too; waits until all have a vector")
    options = parser.parse_args()
    if options.memories < 1000:
        parser.error("--memories must be at least 1000")
    with Node(*[] if options.model else ["--no-embeddings"]) as node, chromium() as browser:
        questions = fill(node, options.memories, random.Random(1))[:20]
        if options.model:
            assert node.status()["vectors"], "there is no model; run make model"
            print("waiting for the vectors", flush=True)
            until("all vectors", lambda: time.sleep(1) or node.status()["vectors"]["count"] >= options.memories, 86_400)
        page = new_page(browser)
        page.goto(node.url + "/console/")
        page.locator(".row").first.wait_for()
        # Files from the source tree have arrived by now, and their interception would delay every request.
        page.context.unroute_all()
        measure(page, questions)
        print(f"{os.cpu_count()} cores for node and browser; load average {os.getloadavg()[0]:.1f}")


if __name__ == "__main__":
    main()
