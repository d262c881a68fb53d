"""Tests that `make` stops at once on a machine that cannot build, and which files `make lint` checks."""

import shutil
import subprocess

from runners import ROOT, Checkout


class Prerequisites(Checkout):
    def setUp(self):
        super().setUp()
        for name in "Makefile", "Package.swift":
            shutil.copy(ROOT / name, self.path)
        (self.path / "bin").mkdir()
        for name in "awk", "bash", "dirname", "git", "make", "realpath", "sed", "sort":
            (self.path / "bin" / name).symlink_to(shutil.which(name))
        self.program("uname", "echo Linux")
        self.program("pkg-config", "true")
        self.swift("6.2")

    def program(self, name, script):
        (self.path / "bin" / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.path / "bin" / name).chmod(0o755)

    def swift(self, version):
        self.program("swift", f'[ "$1" != --version ] || echo "Swift version {version} (swift-{version}-RELEASE)"')

    def make(self, target):
        return subprocess.run(
            ["make", target], cwd=self.path, env={"PATH": str(self.path / "bin")}, capture_output=True, text=True)

    def expect_refusal(self, pattern):
        for target in "demo", "test", "chaos", "packages":
            done = self.make(target)
            self.assertEqual(done.returncode, 2)
            self.assertRegex(done.stderr, pattern)
            self.assertNotIn("attempt", done.stderr)

    def test_accepts_supported_versions(self):
        for version in "6.2", "6.2.3", "6.10", "7.0-dev":
            self.swift(version)
            self.assertEqual(self.make("setup").returncode, 0, version)

    def test_refuses_an_old_swift(self):
        self.swift("6.0.3")
        self.expect_refusal("is Swift 6.0.3. Install Swift 6.2 or later: https://")

    def test_refuses_a_missing_swift(self):
        (self.path / "bin/swift").unlink()
        self.expect_refusal("no swift on the PATH")

    def test_shows_why_swift_does_not_run(self):
        self.program("swift", "echo 'libxml2.so.2: cannot open' >&2; exit 127")
        self.expect_refusal("libxml2.*\n.*does not run")

    def test_names_a_missing_linker(self):
        self.program("clang", "exit 1")
        self.expect_refusal("binutils-gold")

    def test_refuses_another_operating_system(self):
        self.program("uname", "echo Darwin")
        self.expect_refusal("only on Linux, and this is Darwin")

    def test_names_missing_packages_without_apt(self):
        self.program("pkg-config", '[ "$2" != liblz4 ]')
        (self.path / "bin/git").unlink()
        self.expect_refusal("packages: liblz4-dev git\n")


class LintFiles(Checkout):
    def setUp(self):
        super().setUp()
        self.append(".gitignore", "scripts\n")
        (self.path / "scripts/lint-exempt.txt").write_text("old.py\n")

    def test_finds_new_files_by_suffix_and_by_interpreter(self):
        for name in "old.py", "new.py", ".build/ignored.py":
            self.append(name, "")
        self.append("tool", "#!/usr/bin/env python3\n")
        self.append("clients/python/run", "#!/bin/sh\n")
        self.assertEqual(self.expect(0, "lint-files", "python"), "new.py\ntool\n")
        self.assertEqual(self.expect(0, "lint-files", "shell"), "clients/python/run\n")

    def test_refuses_an_exemption_without_a_file(self):
        self.assertIn("do not exist: old.py", self.expect(1, "lint-files", "python"))
