#!/bin/sh
# The entry point of the image that replaces Redis. Deployments call it by this name. See src/docs/docker.md.

set -efu

case ${1:-} in
    "" | -* | *.conf) set -- redis-server "$@" ;;
esac

# Only the default is narrowed, so that a caller's own mask holds.
[ "$(umask)" != 0022 ] || umask 0077

case ${1##*/} in
    redis-server | valkey-server) ;;
    *) exec "$@" ;;
esac

# Valkey's image takes flags from this variable, and they may include the password.
# shellcheck disable=SC2086 # one word for each flag
set -- "$@" ${VALKEY_EXTRA_FLAGS:-}

if [ "$(id -u)" != 0 ] || [ -n "${SKIP_DROP_PRIVS:-}" ]; then
    exec "$@"
fi
if ! setpriv --reuid=redis --regid=redis --clear-groups true 2>/dev/null; then
    echo "warning: the server runs as root, because the container lacks the capabilities SETUID and SETGID" >&2
    exec "$@"
fi
if [ -z "${SKIP_FIX_PERMS:-}" ]; then
    # This fails for a read-only mount in the volume. The server reports any file that it needs and cannot open.
    find . ! -user redis -exec chown --no-dereference redis {} + || true
fi
exec setpriv --reuid=redis --regid=redis --clear-groups -- "$@"
