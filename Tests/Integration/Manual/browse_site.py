"""Opens the files of `make site` in Chromium without a network, and searches them."""

import re
import shutil
from pathlib import Path

from playwright.sync_api import expect, sync_playwright

SITE = Path(__file__).resolve().parents[3] / ".build/site"
SEARCHES = {
    "slow disk": "operations/monitoring",
    "restore": "operations/recovery",
    "erase": "guide/history",
    "if_version": "guide/working-together",
}
PAGES = ["index", "guide/getting-started", "reference/performance", "http-api/memories", "python-api"]


def check_markdown():
    """MkDocs leaves some Markdown as text that GitHub shows as a list, a table or code."""
    left = []
    for path in SITE.rglob("*.html"):
        text = re.sub(r"<(pre|script).*?</\1>", "", path.read_text(), flags=re.DOTALL)
        left += [f"{path}: {line}" for line in re.findall(r"(?m)^ *(?:- |\d\. |\|-).*|.*```.*|<code>sh\n.*", text)]
    assert not left, "\n".join(left)


def check_search(page, is_narrow):
    for words, wanted in SEARCHES.items():
        page.goto((SITE / "guide/index.html").as_uri())
        if is_narrow:
            page.click(".md-header__button[for=__search]")
        page.get_by_role("textbox", name="Search").fill(words)
        page.keyboard.press("End")
        results = page.locator(".md-search-result__item > a:first-child")
        expect(results.first).to_be_visible(timeout=60_000)
        first = [re.findall(r"/site/(.*)\.html", link.get_attribute("href"))[0] for link in results.all()[:3]]
        print(f"{words}: {', '.join(first)}")
        assert wanted in first
        results.nth(first.index(wanted)).click()
        expect(page).to_have_url(re.compile(wanted))


def browse(browser, width):
    page = browser.new_page(viewport={"width": width, "height": 900}, offline=True)
    problems = []
    page.on("pageerror", lambda error: problems.append(error))
    page.on("request", lambda request: request.url.startswith("http") and problems.append(request.url))
    for name in PAGES:
        page.goto((SITE / f"{name}.html").as_uri())
        assert page.evaluate("document.documentElement.scrollWidth") <= width, f"{name} is wider than the window"
        assert page.evaluate("[...document.images].every(image => image.naturalWidth)"), f"{name} lacks an image"
        page.screenshot(path=SITE.parent / f"site-pictures/{name.replace('/', '-')}-{width}.png")
    check_search(page, is_narrow=width < 600)
    assert not problems, problems


with sync_playwright() as playwright:
    chromium = playwright.chromium.launch(executable_path=shutil.which("chromium"))
    for window_width in 1400, 390:
        browse(chromium, window_width)
check_markdown()
