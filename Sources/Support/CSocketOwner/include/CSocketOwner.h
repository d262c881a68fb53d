#pragma once

#include <sys/socket.h>
#include <sys/types.h>

/// Asks the kernel which user owns a TCP socket of this network namespace; see sock_diag(7).
///
/// `own` is the socket's address. `other` is the address to which it is connected, or NULL for a listener.
/// Returns 0, or an error number. That is ENOENT if no process has such a socket.
int mneme_socket_owner(const struct sockaddr *own, const struct sockaddr *other, uid_t *owner);
