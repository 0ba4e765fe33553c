#include "proto/base/check.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/check_prefix.h"

static const char *(*line_prefix)(void);

void fly_check_set_prefix(const char *(*prefix)(void))
{
    line_prefix = prefix;
}

_Noreturn void fly_check_failed(const char *file, int line, const char *what)
{
    (void)fprintf(stderr, "%s%s:%d: check failed: %s\n", line_prefix != NULL ? line_prefix() : "",
                  file, line, what);
    abort();
}
