name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  packages:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # The programs bind to the glibc that they are linked with. Ubuntu's is newer than the manual allows.
    container: debian:12
    defaults:
      run:
        shell: bash
    permissions:
      contents: write
    steps:
      - run: >-
          apt-get update -qq && apt-get install -y -qq git gh curl ca-certificates libicu72
          clang gcc libc6-dev gcc-aarch64-linux-gnu libc6-dev-arm64-cross
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 10.0.x
      - name: Check that the tag names the version
        run: test "$GITHUB_REF_NAME" = "v$(dotnet msbuild RecoverKV.Host -getProperty:Version)"
      # The tool's pointer package names the platform of the last build.
      - run: packaging/build.sh artifacts linux-arm64 && packaging/build.sh artifacts linux-x64
        env:
          DEBEMAIL: ${{ vars.DEBEMAIL }}
      - name: Check that both programs are native
        run: ls artifacts/*-linux-{arm64,x64}.dbg.gz
      - name: Draft the release
        run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes 'See CHANGELOG.md.' artifacts/*
        env:
          GH_TOKEN: ${{ github.token }}
