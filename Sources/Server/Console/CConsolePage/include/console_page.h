// The files of the console, as they were when the program was compiled.
#ifndef MNEME_CONSOLE_PAGE_H
#define MNEME_CONSOLE_PAGE_H

#include <stddef.h>

/// Returns the name of the file at `place`, counted from zero, or NULL behind the last one.
const char *mneme_console_name(size_t place);

/// Returns the UTF-8 text of the file at `place`, ended by a zero, or NULL behind the last one.
const unsigned char *mneme_console_text(size_t place);

#endif
