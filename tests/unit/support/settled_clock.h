/* settled_clock - a cmocka group setup: this process's wall clock has already held for a day. */
#ifndef FLY_TESTS_SETTLED_CLOCK_H
#define FLY_TESTS_SETTLED_CLOCK_H

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/clock_watch.h"

static inline int settle_clock(void **state)
{
    const int64_t now_ms = fly_clock_wall_ms();
    const struct timeline settled = {
        .eras = {{.from_ms = now_ms - TIMELINE_SETTLE_MS, .to_ms = now_ms, .settled = true}},
        .count = 1};
    char directory[] = "/tmp/fly-clock.XXXXXX";
    char path[sizeof directory + sizeof "/clock"];
    char text[TIMELINE_TEXT_SIZE];

    (void)state;
    if (mkdtemp(directory) == NULL) {
        return -1;
    }
    (void)snprintf(path, sizeof path, "%s/clock", directory);
    (void)timeline_encode(&settled, text);
    FILE *file = fopen(path, "we");
    if (file == NULL) {
        return -1;
    }
    (void)fputs(text, file);
    (void)fclose(file);
    clock_watch_open(directory);
    clock_watch_close(); /* the timeline stays in memory */
    return unlink(path) == 0 ? rmdir(directory) : -1;
}

#endif
