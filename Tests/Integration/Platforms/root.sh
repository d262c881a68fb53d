# Functions for a Debian system in the directory $root, shared by the scripts beside this file. They need root.
# shellcheck disable=SC2034,SC2154 # The script that sources this file sets $root, and uses the variables.

mirror=${MNEME_TRY_MIRROR:-http://deb.debian.org/debian}

# enter COMMAND…: runs a command in the system. Its mounts and processes end with it.
# If $toolchain is set, that directory appears as /opt/swift/usr.
enter() {
  # shellcheck disable=SC2016 # The inner shell expands these.
  unshare --mount --pid --fork --kill-child sh -euc '
    root=$1 toolchain=$2
    shift 2
    mount --bind "$root" "$root"
    mount -o remount,bind,suid "$root"
    mount --mkdir -t proc proc "$root/proc"
    mount --mkdir --rbind /dev "$root/dev"
    mount --mkdir --rbind /sys "$root/sys"
    [ -z "$toolchain" ] || mount --mkdir --bind --read-only "$toolchain" "$root/opt/swift/usr"
    # This shell stays process 1, which must reap the orphans of the tests.
    chroot "$root" "$@" || exit
  ' enter "$root" "${toolchain-}" env -i LANG=C.UTF-8 HOME=/root PATH=/usr/sbin:/usr/bin "$@" < /dev/null
}

# Makes the last commit available as /srv/mneme.git, and the fetched Swift packages under their usual URLs.
copy_repositories() {
  local repository
  rm -rf "${root:?}/srv" "$root/etc/gitconfig"
  git init --quiet --bare --initial-branch=main "$root/srv/mneme.git"
  git -C "$root/srv/mneme.git" fetch --quiet --depth=1 "$PWD" HEAD:main
  git config --file "$root/etc/gitconfig" safe.directory '*'
  for repository in .build/repositories/*/; do
    cp -R "$repository" "$root/srv/"
    git config --file "$root/etc/gitconfig" "url./srv/$(basename "$repository").insteadOf" \
      "$(git config --file "$repository/config" remote.origin.url)"
  done
}

# Clones that commit into ~/mneme, or updates the clone of an earlier run.
clone='cd && { [ -d mneme ] || git clone --quiet /srv/mneme.git; } && cd mneme &&
  git fetch --quiet --depth=1 && git reset --quiet --hard origin/main'
