name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The gate installs Debian's packages as root, and its specs create namespaces and mounts.
    container:
      image: debian:12
      options: --privileged --init
    steps:
      - run: apt-get update -qq && apt-get install -y -qq git curl ca-certificates libicu72 bzip2 procps python3
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 10.0.x
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: test-results
          path: TestResults

  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 10.0.x
      - run: .ci/audit

  site:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 10.0.x
      - run: dotnet build packaging/site

  # The README's commands on the systems that are supported for development.
  desktop:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-2025, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    env:
      DOTNET_CLI_TELEMETRY_OPTOUT: 1
      POWERSHELL_TELEMETRY_OPTOUT: 1
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 10.0.x
      - run: dotnet test
      - run: dotnet pack -o artifacts
      - run: dotnet tool install --global recoverkv --source artifacts
      - name: Write to the cluster of dotnet run
        shell: pwsh
        run: |
          $run = Start-Process dotnet 'run --project RecoverKV.Host -c Release' -NoNewWindow -PassThru
          try { recoverkv put greeting hello --contact 127.0.0.1:4051 --timeout 300 } finally { $run.Kill($true) }
      - name: The tour in PowerShell 7
        shell: pwsh
        run: ./specs/tour/run.ps1
      - name: The tour in Windows PowerShell 5.1
        if: runner.os == 'Windows'
        shell: powershell
        run: ./specs/tour/run.ps1
      - name: The tour in zsh
        if: runner.os == 'macOS'
        run: zsh specs/tour/run.sh
