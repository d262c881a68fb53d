// The date format of HTTP headers (RFC 9110, section 5.6.7), such as `Sun, 06 Nov 1994 08:49:37 GMT`. Neither function
// depends on the locale or the time zone. They are in C because Swift cannot import `strptime`.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <time.h>

/// Writes the date of a Unix time, and returns its length. That is 0 if the date and a null byte do not fit.
size_t mneme_http_date_format(time_t seconds, char *text, size_t capacity);

/// Stores the Unix time of a date. Returns false if the text is not a date.
bool mneme_http_date_parse(const char *text, time_t *seconds);
