// The wrapper of `getaddrinfo`, which NameShim.h describes.
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <dlfcn.h>
#include <limits.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

typedef int lookup(const char *, const char *, const struct addrinfo *, struct addrinfo **);

static FILE *open_state(const char *name, const char *mode) {
    const char *directory = getenv("NAME_SHIM_STATE");
    char path[PATH_MAX];
    if (!directory || snprintf(path, sizeof path, "%s/%s", directory, name) >= PATH_MAX) return NULL;
    return fopen(path, mode);
}

static void delay(const char *name) {
    char line[32] = "";
    FILE *setting = open_state(name, "re");
    if (!setting) return;
    const long milliseconds = fgets(line, sizeof line, setting) ? strtol(line, NULL, 10) : 0;
    (void)fclose(setting);
    FILE *log = open_state("delayed", "ae");
    if (log) {
        (void)fprintf(log, "%s\n", name);
        (void)fclose(log);
    }
    const struct timespec duration = {.tv_sec = milliseconds / 1000, .tv_nsec = milliseconds % 1000 * 1000000};
    nanosleep(&duration, NULL);
}

int getaddrinfo(const char *name, const char *service, const struct addrinfo *req, struct addrinfo **pai) {
    lookup *next = (lookup *)dlsym(RTLD_NEXT, "getaddrinfo");
    const char *domain = name ? strrchr(name, '.') : NULL;
    if (!domain || strcmp(domain, ".test") != 0) return next(name, service, req, pai);
    delay(name);
    return next("127.0.0.1", service, req, pai);
}
