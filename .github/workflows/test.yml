# Tests each push and pull request. The workflow "release" calls this one for a tag.
name: test
on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        command:
          - sh .ci/test -timeout 10m # names a test that hangs, before the job ends
          - bash .ci/run lint scripts javascript
          - sudo apt-get update && sudo apt-get install -y redis-server && sudo env "PATH=$PATH" bash .ci/run race
          - bash .ci/run compatible
          - go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...
    runs-on: ubuntu-24.04 # has the shellcheck of Debian 12; a later one may have other rules
    timeout-minutes: 45 # above the timeout of .ci/run, which names a test that hangs
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the step compatible reads the releases from the history
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - run: ${{ matrix.command }}

  clients:
    if: github.ref_type != 'tag' # both ports are experimental, so a release does not wait for them
    strategy:
      fail-fast: false
      matrix:
        system: [macos-latest, windows-latest]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 30
    env:
      CGO_ENABLED: "0"
      RAPID_SEED: "1"
    steps:
      - uses: actions/checkout@v7 # .gitattributes keeps the line ends on Windows
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - run: sh .ci/clients | xargs go test -trimpath
        shell: bash # with pipefail
