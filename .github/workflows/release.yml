name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  version:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v6
      - name: Compare the tag with the version
        run: |
          grep -F "productVersion = \"${GITHUB_REF_NAME#v}\"" Sources/Support/Version/Version.swift ||
            { echo "::error::The tag $GITHUB_REF_NAME is not the version in Version.swift"; exit 1; }

  check-all:
    needs: version
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: swift:6.3.1-bookworm
      # Tests need a process 1 that reaps orphans. Without privileges, the steps that create namespaces are skipped.
      options: --init --privileged
      volumes:
        - /usr/local/lib/android:/unused/android
        - /usr/local/.ghcup:/unused/ghcup
        - /usr/share/dotnet:/unused/dotnet
    steps:
      # A hosted runner guarantees only 14 GB of disk space, and the step python-threads alone needs 12 GB.
      - name: Delete the runner's unused SDKs
        run: find /unused -mindepth 2 -delete
      - uses: actions/checkout@v6
        with:
          # The upgrade steps build earlier commits.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      # Debian 12 has Node 18, and the TypeScript client needs 20.
      - uses: actions/setup-node@v6
        with:
          node-version: 20
      # The checkout belongs to another user than the container's root. The step try-wheel also clones it.
      # `--global` would not do, because packaging/build runs git with another HOME.
      - run: git config --system --add safe.directory '*'
      - run: scripts/packages debian make
      - run: make check-all
      - run: make check-platforms
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: check-all-logs
          path: .build/check-all
          include-hidden-files: true
          overwrite: true

  packages:
    needs: version
    strategy:
      fail-fast: false
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 180
    container:
      image: swift:6.3.1-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      # Debian 12 has Node 18, and the TypeScript client needs 20.
      - uses: actions/setup-node@v6
        with:
          node-version: 20
      - run: git config --system --add safe.directory '*'
      - run: .ci/run
      - run: make packages npm-package site
      - name: Build and test the wheels
        run: make check-all ARGUMENTS='--direct try-wheel'
      - name: Record the versions of the Swift packages
        run: cp Package.resolved dist/Package-${{ matrix.architecture }}.resolved
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.architecture }}
          path: dist
          if-no-files-found: error
          overwrite: true

  draft:
    needs: [check-all, packages]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v6
      - uses: actions/download-artifact@v8
        with:
          path: dist
      - run: packaging/collect dist/release dist/amd64 dist/arm64
      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          gh release create "$GITHUB_REF_NAME" dist/release/* --draft --verify-tag --title "Mneme ${GITHUB_REF_NAME#v}" \
            --notes "See the [changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
