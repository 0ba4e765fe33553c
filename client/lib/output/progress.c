#include "client/lib/output/progress.h"

#include <stdbool.h>
#include <stdio.h>
#include <unistd.h>

#include "client/lib/output/notice.h"
#include "proto/base/clock.h"

enum { LARGE_BYTES = 16 << 20, SLOW_MS = 2000, TERMINAL_EVERY_MS = 100, LOG_EVERY_MS = 5000 };

static struct operation {
    bool begun;
    bool shown;
    int64_t begun_ms;
    int64_t shown_ms;
    uint64_t shown_bytes;
} current;

void progress_size_text(uint64_t bytes, char out[static PROGRESS_SIZE_TEXT])
{
    static const char units[] = "kMGTPE";
    double value = (double)bytes / 1000;
    size_t unit = 0;

    if (bytes < 1000) {
        (void)snprintf(out, PROGRESS_SIZE_TEXT, "%u B", (unsigned)bytes);
        return;
    }
    for (; value >= 999.95; unit++) {
        value /= 1000;
    }
    (void)snprintf(out, PROGRESS_SIZE_TEXT, "%.1f %cB", value, units[unit]);
}

static bool is_due(uint64_t done, uint64_t total, int64_t now_ms, bool terminal)
{
    if (!current.shown) {
        return done < total && (total >= LARGE_BYTES || now_ms - current.begun_ms >= SLOW_MS);
    }
    return done == total
               ? done != current.shown_bytes
               : now_ms - current.shown_ms >= (terminal ? TERMINAL_EVERY_MS : LOG_EVERY_MS);
}

static void put_step(const char *what, const char *figures, uint64_t done, uint64_t total)
{
    notice_put("flyrpc", &(struct progress_notice){.level = NOTICE_LEVEL(STEP),
                                                   .code = "transfer",
                                                   .text = what,
                                                   .suffix = figures,
                                                   .done_bytes = done,
                                                   .total_bytes = total});
}

void progress_transfer(const char *what, uint64_t done, uint64_t total)
{
    const int64_t now_ms = fly_clock_boot_ms();
    const bool terminal = isatty(STDERR_FILENO) == 1;
    char done_text[PROGRESS_SIZE_TEXT];
    char total_text[PROGRESS_SIZE_TEXT];
    char figures[3 * PROGRESS_SIZE_TEXT];

    done = done < total ? done : total;
    if (!current.begun) {
        current = (struct operation){.begun = true, .begun_ms = now_ms};
    }
    if (total == 0 || !is_due(done, total, now_ms, terminal)) {
        return;
    }
    progress_size_text(done, done_text);
    progress_size_text(total, total_text);
    (void)snprintf(figures, sizeof figures, ": %s of %s (%u%%)", done_text, total_text,
                   (unsigned)(done * 100 / total));
    put_step(what, figures, done, total);
    current.shown = true;
    current.shown_ms = now_ms;
    current.shown_bytes = done;
}

void progress_stream(const char *what, uint64_t done)
{
    const int64_t now_ms = fly_clock_boot_ms();
    const bool terminal = isatty(STDERR_FILENO) == 1;
    char text[PROGRESS_SIZE_TEXT];
    char figures[2 * PROGRESS_SIZE_TEXT];

    if (!current.begun) {
        current = (struct operation){.begun = true, .begun_ms = now_ms};
    }
    if (!is_due(done, done + 1, now_ms, terminal)) {
        return;
    }
    progress_size_text(done, text);
    (void)snprintf(figures, sizeof figures, ": %s", text);
    put_step(what, figures, done, 0);
    current.shown = true;
    current.shown_ms = now_ms;
}

void progress_show(const char *what, uint64_t done, uint64_t total)
{
    if (total >= LARGE_BYTES && isatty(STDERR_FILENO) == 1) {
        progress_transfer(what, done, total);
    }
}

void progress_end(void)
{
    if (current.shown) {
        notice_end_step();
    }
    current = (struct operation){.begun = false};
}
