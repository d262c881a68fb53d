// OpenSSL 3 (Debian libssl-dev): hashes from libcrypto, TLS from libssl. Wraps what Swift cannot import: macros with
// casts, and constants that are made by a macro.
#pragma once
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

// What every context of ours has in common: at least TLS 1.2, no renegotiation, which nobody needs and which costs the
// server most, and no buffers kept by a connection that is idle.
static inline int mneme_tls_set_common(SSL_CTX *context) {
    SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                                  SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    // The system's openssl.cnf may have asked for more.
    if (SSL_CTX_get_min_proto_version(context) > TLS1_2_VERSION) return 1;
    return SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
}

// No tickets and no session cache: every connection proves by itself who it is.
static inline int mneme_tls_forbid_resumption(SSL_CTX *context) {
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    return SSL_CTX_set_num_tickets(context, 0);
}

// The context takes the certificate over when this returns 1.
static inline int mneme_tls_add_chain(SSL_CTX *context, X509 *certificate) {
    return (int)SSL_CTX_add0_chain_cert(context, certificate);
}

static inline int mneme_tls_set_server_name(SSL *connection, const char *name) {
    return (int)SSL_set_tlsext_host_name(connection, name);
}

// For OpenSSL to call instead of asking a terminal.
static inline int mneme_tls_no_passphrase(char *text, int size, int is_writing, void *data) {
    (void)text, (void)size, (void)is_writing, (void)data;
    return -1;
}
