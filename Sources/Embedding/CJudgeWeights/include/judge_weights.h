// The adapter of the judge, as it was when the program was compiled. `make judge` trains it.
#ifndef MNEME_JUDGE_WEIGHTS_H
#define MNEME_JUDGE_WEIGHTS_H

#include <stddef.h>

/// Returns the bytes of judge.safetensors.
const unsigned char *mneme_judge_weights(void);

size_t mneme_judge_weights_byte_count(void);

#endif
