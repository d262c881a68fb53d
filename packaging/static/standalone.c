// Linked into the static executable only. A static C library and a static OpenSSL still look for modules and files where
// the system that built them keeps these. This file makes them do without, on whatever Linux they run.
#include <nss.h>
#include <openssl/crypto.h>
#include <stdlib.h>
#include <unistd.h>

__attribute__((constructor)) static void stand_alone(void) {
    // "files" and "dns" are part of glibc since 2.34. Any other service in /etc/nsswitch.conf would be loaded as a
    // shared library, and bring a second C library of another version into the process.
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("services", "files");
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("group", "files");
    // The system's openssl.cnf is written for another OpenSSL, and may name providers that are shared libraries too.
    if (!getenv("OPENSSL_CONF")) OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, NULL);
}

// The linker puts the next two in place of OpenSSL's own, which name /usr/lib/ssl. Only Debian has that, and only with
// its package openssl. SSL_CERT_FILE and SSL_CERT_DIR go before both, as usual.
const char *__wrap_X509_get_default_cert_file(void) {
    static const char *const bundles[] = {
        "/etc/ssl/certs/ca-certificates.crt",                // Debian, Ubuntu, Alpine, Arch
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", // Fedora, Red Hat, Amazon
        "/etc/ssl/ca-bundle.pem",                            // SUSE
    };
    for (size_t index = 0; index < sizeof bundles / sizeof *bundles; index++) {
        if (access(bundles[index], R_OK) == 0) return bundles[index];
    }
    return "/etc/ssl/cert.pem";
}

const char *__wrap_X509_get_default_cert_dir(void) { return "/etc/ssl/certs"; }

// The startup code of a static executable registers all unwind records, and the first pthread_exit then sorts them, which
// takes 100 ms in every command. Without the registration, the unwinder uses the linker's sorted table, .eh_frame_hdr.
void __wrap___register_frame_info(const void *records, void *object) {}

void *__wrap___deregister_frame_info(const void *records) { return NULL; }
