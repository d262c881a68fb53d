// Puts judge.safetensors into the executable. The compiler notes it as a dependency, so new weights are in the next build.
#include "judge_weights.h"

// `#embed` is C23, and Clang takes it in earlier dialects too.
#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char weights[] = {
#embed "judge.safetensors"
};

const unsigned char *mneme_judge_weights(void) { return weights; }

size_t mneme_judge_weights_byte_count(void) { return sizeof weights; }
