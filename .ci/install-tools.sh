# Installs the programs that some tests run against: `source .ci/install-tools.sh [SCRIPT]`. It is
# sourced because it extends PATH. It uses apt-get and micromamba, if the machine has them.

debian_packages=(
  chromium curl etcd-client etcd-server faketime firefox-esr gcc iproute2 nftables openssl
  php-cli php-predis php-redis php-symfony-event-dispatcher php-symfony-redis-messenger
  php-symfony-service-contracts procps prometheus prometheus-redis-exporter python3-redis
  redis-server ruby-activesupport ruby-redis ruby-sidekiq spin systemd tini zip zsh zstd
)
tools_for="${1:-test:long}"
# Only test/deploy and test/package/processors.test.ts need these, and they are in the long tier.
[ "$tools_for" != test:long ] || debian_packages+=(haproxy libc6-arm64-cross qemu-user)
# The same holds for test/process/power-cuts.
[ "$tools_for" != test:long ] || debian_packages+=(btrfs-progs e2fsprogs xfsprogs)
# And for the kills in test/upgrade/first-start.test.ts.
[ "$tools_for" = test:all ] || debian_packages+=(strace)

install_debian_packages() {
  local missing=() as_root=(env) package
  for package in "${debian_packages[@]}"; do
    dpkg-query -W -f '${Status}' "$package" 2>/dev/null | grep -q ' installed' || missing+=("$package")
  done
  [ "${#missing[@]}" -gt 0 ] || return 0
  [ "$(id -u)" = 0 ] || as_root=(sudo -n env)
  echo "Installing ${missing[*]}"
  "${as_root[@]}" apt-get update -qq
  "${as_root[@]}" DEBIAN_FRONTEND=noninteractive \
    apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
}

conda_root="${XDG_CACHE_HOME:-$HOME/.cache}/kvnode"

# Arguments: a directory in conda_root, a program that shows that it is complete, and the packages.
install_conda_packages() {
  [ ! -x "$conda_root/$1/bin/$2" ] || return 0
  echo "Installing ${*:3}"
  micromamba create -y -q -p "$conda_root/$1" -c conda-forge "${@:3}"
}

install_conda_environments() {
  # The Django of Debian 12 has no Redis backend.
  install_conda_packages python rq celery=5.6 django=6.0 redis-py=7.4 rq=2.4 || return
  # Django 6 needs a newer Python than this build of pydocket.
  install_conda_packages docket docket pydocket=0.18 python=3.11 redis-py=7.4 || return
  install_conda_packages deno deno deno=2 || return
  install_conda_packages helm helm kubernetes-helm=4 || return
  install_conda_packages seaweedfs weed seaweedfs=4 || return
  # These stay out of PATH, where they would hide Debian's Redis 7.0.
  install_conda_packages redis7 redis-server redis-server=7.4 || return
  install_conda_packages redis8 redis-server redis-server=8.8 || return
  install_conda_packages valkey valkey-server valkey-server=9.1 || return
  # Only the long tier needs the rest.
  [ "$tools_for" = test:long ] || return 0
  install_conda_packages submissions uvicorn \
    aiohttp=3 fastapi-core flask=3 python=3.12 uvicorn || return
  install_conda_packages kubernetes kube-apiserver kubernetes-server kubernetes-client
}

# Each package manager uses about one core, so they run at the same time.
conda_install=
if command -v micromamba >/dev/null; then
  install_conda_environments &
  conda_install=$!
  export TEST_PYTHON="$conda_root/python/bin/python"
  export TEST_DOCKET_PYTHON="$conda_root/docket/bin/python"
  export TEST_SUBMISSION_PYTHON="$conda_root/submissions/bin/python"
  export TEST_REDIS_7="$conda_root/redis7/bin/redis-server"
  export TEST_REDIS_8="$conda_root/redis8/bin/redis-server"
  export TEST_VALKEY="$conda_root/valkey/bin/valkey-server"
  PATH="$PATH:$conda_root/deno/bin:$conda_root/helm/bin:$conda_root/kubernetes/bin"
  PATH="$PATH:$conda_root/seaweedfs/bin"
fi
if command -v apt-get >/dev/null; then install_debian_packages; fi
[ -z "$conda_install" ] || wait "$conda_install"
