# Runs the two commands of the README on Linux and macOS, and the tests of the libraries on Windows.
name: systems

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash

jobs:
  readme:
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-latest, ubuntu-24.04-arm, macos-latest]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: 25, cache: maven}
      - &maven
        name: Install Maven 3.10
        run: |
          cd "$RUNNER_TEMP"
          mvn --batch-mode --quiet dependency:unpack -Dartifact=org.apache.maven:apache-maven:3.10.3:zip:bin -DoutputDirectory=.
          chmod +x apache-maven-3.10.3/bin/mvn
          echo "$RUNNER_TEMP/apache-maven-3.10.3/bin" >>"$GITHUB_PATH"
      - name: Start a server
        run: |
          unset JAVA_HOME # Most users have none.
          ./varve server --resp &
          server=$!
          until curl --silent --fail --output /dev/null http://localhost:8080/readyz; do
            kill -0 "$server"
            sleep 1
          done
          curl --silent --show-error --fail -X PUT "http://localhost:8080/v1/key?key=city" -d Uppsala
          test "$(./varve get city)" = Uppsala
          exec 3<>/dev/tcp/127.0.0.1/6379
          printf 'STRLEN city\r\n' >&3
          read -r -t 30 reply <&3
          test "$reply" = $':7\r'
          kill "$server"
          wait "$server"
      # With CI=true, a test that lacks a tool would fail. Here it is skipped, as on a developer's machine.
      - name: Test
        run: CI=false mvn verify --batch-mode --no-transfer-progress

  libraries:
    runs-on: windows-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: 25, cache: maven}
      - *maven
      - name: Test
        run: CI=false mvn verify --batch-mode --no-transfer-progress -pl libraries/embedded,libraries/client -am
