#include "client/lib/output/progress.h"

#include <stdio.h>
#include <unistd.h>

enum { SHOWN_BYTES = 16 << 20 };

static int shown = -1; /* on a line that goes on */

void progress_show(const char *what, uint64_t done, uint64_t total)
{
    int percent = total >= SHOWN_BYTES ? (int)(done * 100 / total) : -1;

    if (percent >= 0 && percent != shown && isatty(STDERR_FILENO) == 1) {
        (void)fprintf(stderr, "\rflyrpc: %s: %3d %%", what, percent);
        shown = percent;
    }
}

void progress_end(void)
{
    if (shown >= 0) {
        (void)fputc('\n', stderr);
        shown = -1;
    }
}
