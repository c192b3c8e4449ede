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
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 10.0.x
      - name: Check that the tag names the version
        run: test "$GITHUB_REF_NAME" = "v$(dotnet msbuild RecoverKV.Host -getProperty:Version)"
      - run: sudo apt-get update -qq && sudo apt-get install -y -qq clang gcc-aarch64-linux-gnu libc6-dev-arm64-cross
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
