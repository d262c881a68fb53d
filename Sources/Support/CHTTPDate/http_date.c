#define _GNU_SOURCE
#include "CMnemeHTTPDate.h"
#include <locale.h>

#define HTTP_DATE_FORMAT "%a, %d %b %Y %H:%M:%S GMT"

size_t mneme_http_date_format(time_t seconds, char *text, size_t capacity) {
    struct tm parts;
    if (!gmtime_r(&seconds, &parts)) return 0;
    locale_t english = newlocale(LC_ALL_MASK, "C", (locale_t)0);
    if (!english) return 0;
    size_t length = strftime_l(text, capacity, HTTP_DATE_FORMAT, &parts, english);
    freelocale(english);
    return length;
}

bool mneme_http_date_parse(const char *text, time_t *seconds) {
    locale_t english = newlocale(LC_ALL_MASK, "C", (locale_t)0);
    if (!english) return false;
    struct tm parts = {0};
    const char *end = strptime_l(text, HTTP_DATE_FORMAT, &parts, english);
    freelocale(english);
    if (!end || *end) return false;
    *seconds = timegm(&parts);
    return true;
}
