#include "proto/base/check.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/check_prefix.h"

static const char *(*line_prefix)(void);
static fly_check_handler *failure_handler;

void fly_check_set_prefix(const char *(*prefix)(void))
{
    line_prefix = prefix;
}

void fly_check_set_handler(fly_check_handler *handler)
{
    failure_handler = handler;
}

_Noreturn void fly_check_failed(const char *file, int line, const char *what)
{
    if (failure_handler != NULL) {
        failure_handler(file, line, what);
    }
    (void)fprintf(stderr, "%s%s:%d: check failed: %s\n", line_prefix != NULL ? line_prefix() : "",
                  file, line, what);
    abort();
}
