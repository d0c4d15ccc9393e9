# Installs the programs that some tests run against. Sourced by .ci/run, because it extends PATH.
# Tests skip what cannot be installed: without apt-get, or without micromamba for the others.

debian_packages=(
  curl etcd-client etcd-server faketime haproxy iproute2 nftables openssl php-cli php-redis
  prometheus prometheus-redis-exporter python3-redis redis-server ruby-activesupport ruby-redis
  ruby-sidekiq systemd zip zsh zstd
)
# Ubuntu's chromium package is a snap, and hosted runners already have Chrome.
command -v google-chrome >/dev/null || debian_packages+=(chromium)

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

install_kubernetes() {
  local prefix="${XDG_CACHE_HOME:-$HOME/.cache}/kvnode/kubernetes"
  if [ ! -x "$prefix/bin/kube-apiserver" ]; then
    echo "Installing the Kubernetes control plane"
    micromamba create -y -q -p "$prefix" -c conda-forge kubernetes-server kubernetes-client
  fi
  PATH="$PATH:$prefix/bin"
}

# The Django of Debian 12 has no Redis backend.
install_python_libraries() {
  local prefix="${XDG_CACHE_HOME:-$HOME/.cache}/kvnode/python"
  if [ ! -x "$prefix/bin/rq" ]; then
    echo "Installing Django, Celery and RQ"
    micromamba create -y -q -p "$prefix" -c conda-forge celery=5.6 django=6.0 redis-py=7.4 rq=2.4
  fi
  export TEST_PYTHON="$prefix/bin/python"
}

if command -v apt-get >/dev/null; then install_debian_packages; fi
if command -v micromamba >/dev/null; then
  install_kubernetes
  install_python_libraries
fi
