"""Tests scripts/check-all and scripts/test, on copies that have small steps and a stand-in for the Swift tests."""

import os
import re
import runpy
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
os.environ.pop("MNEME_BUILD", None)


class Checkout(unittest.TestCase):
    def setUp(self):
        self.path = Path(tempfile.mkdtemp(prefix="mneme runners "))
        self.addCleanup(shutil.rmtree, self.path)
        shutil.copytree(ROOT / "scripts", self.path / "scripts")
        self.append(".gitignore", ".build\n__pycache__\n")
        self.append(".build/ran", "")
        self.commit(after="git init -q")

    def commit(self, after="git add --all"):
        subprocess.run(
            f"{after} && git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false "
            "commit -q --allow-empty -m test", shell=True, cwd=self.path, check=True)

    def append(self, name, text):
        (self.path / name).parent.mkdir(parents=True, exist_ok=True)
        with open(self.path / name, "a") as file:
            file.write(text)

    def expect(self, code, script, *arguments):
        done = subprocess.run(
            [sys.executable, self.path / "scripts" / script, *arguments], capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr


class CheckAll(Checkout):
    def setUp(self):
        super().setUp()
        self.append("scripts/steps.py", """
def step(name, **options):
    return Step(name, f"echo {name} >> .build/ran; [ ! -e .build/break-{name} ]", **options)
STEPS = [
    step("build", builds=()), step("a"), step("b", load=Load.EXCLUSIVE),
    step("c", requires=Requirement("a tape drive", "false"))]
""")

    def check(self, code, ran, *arguments):
        (self.path / ".build/ran").write_text("")
        output = self.expect(code, "check-all", *arguments)
        self.assertEqual((self.path / ".build/ran").read_text().split(), ran)
        return output.split("Results for")[-1]

    def test_continues_after_a_failure_and_resumes(self):
        self.append(".build/break-a", "")
        self.assertRegex(self.check(1, ["build", "a", "b"]), r"a +failed.*\nb +passed.*\nc +skipped.*a tape drive\n$")
        (self.path / ".build/break-a").unlink()
        self.check(0, ["build", "a"])
        self.check(0, [])

    def test_a_failure_is_not_replaced_by_a_skip(self):
        self.append("scripts/steps.py", 'STEPS[1:] = [step("a", requires=Requirement("it", "[ -e .build/break-a ]"))]')
        self.append(".build/break-a", "")
        self.check(1, ["build", "a"])
        (self.path / ".build/break-a").unlink()
        self.check(1, [])

    def test_a_changed_file_invalidates_the_results(self):
        self.check(0, ["build", "a", "b"])
        self.append("new file", "")
        self.assertRegex(self.check(0, [], "--list"), "a +not run")
        self.check(0, ["build", "a", "b"])

    def test_the_manual_and_a_commit_invalidate_only_the_steps_that_read_them(self):
        self.append("scripts/steps.py", """STEPS[2:] = [
    step("b", load=Load.EXCLUSIVE, reads=Reads.MANUAL), step("c", load=Load.EXCLUSIVE, reads=Reads.COMMIT)]""")
        self.check(0, ["build", "a", "b", "c"])
        self.commit()
        self.check(0, ["build", "c"])
        for page in "README.md", "docs/guide/é.md":
            self.append(page, "text")
            self.commit()
            self.check(0, ["build", "b"])
        self.append("Tests/docs/fixture.md", "text")
        self.check(0, ["build", "a", "b", "c"])

    def test_an_optional_step_runs_only_when_it_is_named(self):
        self.append("scripts/steps.py", 'STEPS[1:] = [step("a", is_optional=True)]')
        self.check(0, ["build"])
        self.check(0, ["build", "a"], "a")

    def test_nothing_runs_beside_a_step_that_needs_the_whole_machine(self):
        self.append("scripts/steps.py", """
command = "mkdir .build/busy && sleep 0.5 && rmdir .build/busy"
STEPS = [Step("a", command, Load.ALONE, ()), Step("b", command, Load.BACKGROUND, ())]
""")
        self.check(0, [])
        self.append("scripts/steps.py", "STEPS.reverse()")
        self.check(0, [])

    def test_a_named_step_runs_again_and_fails_with_its_build(self):
        self.check(0, ["build", "b"], "b")
        self.check(0, ["build", "b"], "b")
        self.append(".build/break-build", "")
        self.assertRegex(self.check(1, ["build"], "b"), "b +failed.*build failed")
        self.assertIn("no step is named d", self.check(2, [], "d"))

    def test_a_step_does_not_pass_if_files_change_meanwhile(self):
        self.append("scripts/steps.py", 'STEPS = [Step("edit", "touch edited", builds=())]')
        self.assertIn("files changed", self.check(1, []))

    def test_a_signal_stops_the_steps(self):
        self.append("scripts/steps.py", 'STEPS = [Step("wait", "echo $$ > .build/ran; exec sleep 100", builds=())]')
        with subprocess.Popen([sys.executable, self.path / "scripts/check-all"], stdout=subprocess.DEVNULL) as gate:
            while not (pid := (self.path / ".build/ran").read_text()) and gate.poll() is None:
                time.sleep(0.05)
            self.assertIn("another run", self.expect(1, "check-all"))
            gate.terminate()
        self.assertRaises(ProcessLookupError, os.kill, int(pid), 0)
        self.assertRegex(self.check(0, [], "--list"), "wait +not run")

    def test_every_campaign_of_the_makefile_is_a_step(self):
        sections = (ROOT / "Makefile").read_text().split("\n##@ ")[1:]
        checks = "".join(text for text in sections if not text.startswith(("First steps", "Build", "Benchmarks")))
        targets = set(re.findall(r"^([a-z-]+):.*## ", checks, re.MULTILINE))
        steps = {step.name for step in runpy.run_path(str(ROOT / "scripts/steps.py"))["STEPS"]}
        covered_otherwise = {
            "lint", "mesh", "test-python", "test-typescript", "test-models", "harness", "packages", "wheel",
            "npm-package", "site",
        }
        self.assertEqual(targets - steps, covered_otherwise)


class Test(Checkout):
    def prepare(self, swift="echo Test run with 2 tests in 1 suite", script="true"):
        self.append("scripts/tiers.py", f"""
PUSH_TARGETS = ["BTests"]
SCRIPTS = {{"script": ("commit", {script!r}), "later": ("push", "false")}}
""")
        self.append("Tests/ATests/S.swift", "struct S {\n    @Test func a() {}\n    @Test func b() {}\n}\n")
        self.append("Tests/ATests/S.swift", "@Suite struct Slow {\n    @Test func c() {\n// Tier: push\n}\n}\n")
        self.append("Tests/BTests/S.swift", "extension T {\n@Test(arguments: [1])\nfunc `b c`(n: Int) {}\n}\n")
        program = ".build/debug/mnemePackageTests.xctest"
        self.append(program, f"""#!/bin/sh
if [ "$3" = --list-tests ]; then printf '%s\\n' 'ATests.S/a()' 'ATests.S/b()' 'ATests.Slow/c()'; else {swift}; fi
""")
        (self.path / program).chmod(0o755)

    def test_counts_the_tests_of_the_other_tiers(self):
        self.prepare()
        self.assertRegex(self.expect(0, "test", "--skip-build"), r"run`: 2 Swift tests.*later\n")

    def test_builds_only_what_the_selected_tests_need(self):
        self.prepare()
        (self.path / "scripts/packages").write_text("#!/bin/sh\n")
        (self.path / "scripts/swift").write_text('#!/bin/sh\necho "building $MNEME_TARGETS."; exit 1\n')
        self.assertIn("building ATests,mneme.", self.expect(1, "test"))
        for text, targets in ("Slow", "ATests"), (r"T/`b c`\(n:\)", "BTests"), ("later|Tests", "ATests,BTests,mneme"):
            self.assertIn(f"building {targets}.", self.expect(1, "test", "--filter", text))
        self.assertNotIn("building", self.expect(1, "test", "--filter", "typo"))

    def test_fails_if_a_built_test_is_not_found_in_the_sources(self):
        self.prepare()
        (self.path / "Tests/ATests/S.swift").write_text("struct S {\n    @Test func a() {}\n}\n")
        self.assertIn("ATests.S/b() is built, but", self.expect(1, "test", "--skip-build"))

    def test_fails_if_fewer_tests_ran_than_were_selected(self):
        self.prepare(swift="echo Test run with 1 test in 1 suite")
        self.assertIn("1 of 2 tests ran", self.expect(1, "test", "--skip-build"))

    def test_names_a_crashed_test_and_a_failed_script(self):
        self.prepare(swift="echo '◇ Test b() started.'; seq 100; kill -KILL $$", script="echo broken; exit 3")
        self.assertRegex(self.expect(1, "test", "--skip-build"), r"(?s)exit code 3.*broken.*signal 9.*Test b\(\)")

    def test_fails_if_nothing_matches_or_a_tier_is_not_built(self):
        self.prepare()
        self.assertIn("no test matches", self.expect(1, "test", "--skip-build", "--tier", "commit", "--filter", "X"))
        self.assertIn("no such test is built", self.expect(1, "test", "--skip-build", "--tier", "push"))


if __name__ == "__main__":
    unittest.main()
