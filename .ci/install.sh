# shellcheck shell=bash
# Installs the programs that the tests need, as root on Debian. .ci/run sources this file.

GO_VERSION=1.27.5

can_install() {
  [ "$(id -u)" -eq 0 ] && [ -f /etc/debian_version ]
}

# Installs the packages whose programs are missing: install_packages PROGRAM:PACKAGE...
install_packages() {
  local pair packages=()
  for pair in "$@"; do command -v "${pair%:*}" >/dev/null || packages+=("${pair#*:}"); done
  if [ "${#packages[@]}" -eq 0 ]; then return 0; fi
  echo "installing ${packages[*]} ..."
  apt-get update -qq &&
    DEBIAN_FRONTEND=noninteractive apt-get install -qq -y --no-install-recommends "${packages[@]}" >/dev/null
}

# Debian's Go is too old for Porcupine and the collector, but it can fetch and verify a newer one.
install_go() {
  local minor toolchain
  install_packages go:golang-go || return 1
  minor=$(go env GOVERSION | cut -d . -f 2 | grep -o '^[0-9]*')
  if [ "$minor" -ge "$(cut -d . -f 2 <<<"$GO_VERSION")" ]; then return 0; fi
  echo "fetching Go $GO_VERSION ..."
  toolchain="golang.org/toolchain@v0.0.1-go$GO_VERSION.linux-$(go env GOHOSTARCH)"
  go mod download "$toolchain" || return 1
  toolchain="$(go env GOMODCACHE)/$toolchain"
  # A module's archive has no file modes.
  chmod -R +x "$toolchain/bin" "$toolchain/pkg/tool" || return 1
  unset GOROOT
  PATH="$toolchain/bin:$PATH"
}

# For the facilities in test/support/facilities.ts.
install_for_tests() {
  install_packages chromium:chromium curl:curl ip:iproute2 mount:mount openssl:openssl promtool:prometheus \
    redis-cli:redis-tools redis-server:redis-server script:bsdutils systemd-analyze:systemd unshare:util-linux &&
    install_go
}

# For `npm run clients`.
install_for_clients() {
  local packages=(haproxy:haproxy redis-cli:redis-tools)
  # python3-venv has no program of its own, so it is paired with a name that is never found.
  python3 -c 'import ensurepip' 2>/dev/null || packages+=(ensurepip:python3-venv)
  install_packages "${packages[@]}"
}
