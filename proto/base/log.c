#include "proto/base/log.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/log_priority.h"
#include "proto/base/text.h"
#include "proto/base/time.h"

enum { LINE_SIZE = 2048 };

static enum fly_log_level max_level = FLY_LOG_INFO;
static bool as_json;

static const char *const level_names[] = {"error", "warn", "info", "debug"};

struct line {
    char text[LINE_SIZE];
    size_t size;
};

static void put(struct line *line, const char *text, size_t size)
{
    size_t room = LINE_SIZE - 2 - line->size;

    size = size < room ? size : room;
    memcpy(line->text + line->size, text, size);
    line->size += size;
}

static void put_text(struct line *line, const char *text)
{
    put(line, text, strlen(text));
}

/* Quoted as JSON does it; what a terminal may not have becomes \uXXXX, so that a line stays one
 * line, and U+FFFD stands for bytes that are no UTF-8. */
static void put_quoted(struct line *line, const char *text)
{
    put(line, "\"", 1);
    while (*text != '\0') {
        uint32_t c = 0xfffd;
        size_t size = fly_text_next(text, SIZE_MAX, &c);
        char escaped[8];
        if (c == '"' || c == '\\') {
            put(line, "\\", 1);
        }
        if (size == 0 || fly_text_unsafe(c)) {
            (void)snprintf(escaped, sizeof escaped, "\\u%04x", (unsigned)(c & 0xffff));
            put(line, escaped, 6);
        } else {
            put(line, text, size);
        }
        text += size == 0 ? 1 : size;
    }
    put(line, "\"", 1);
}

static bool plain(const char *text)
{
    if (*text == '\0') {
        return false;
    }
    while (*text != '\0') {
        uint32_t c = 0;
        size_t size = fly_text_next(text, SIZE_MAX, &c);
        if (size == 0 || fly_text_unsafe(c) || c == ' ' || c == '"' || c == '\\' || c == '=') {
            return false;
        }
        text += size;
    }
    return true;
}

static void put_field(struct line *line, const struct fly_field *field)
{
    char number[32];

    if (as_json) {
        put(line, ",", 1);
        put_quoted(line, field->key);
        put(line, ":", 1);
    } else {
        put(line, " ", 1);
        put_text(line, field->key);
        put(line, "=", 1);
    }
    if (field->text == NULL) {
        (void)snprintf(number, sizeof number, "%lld", (long long)field->number);
        put_text(line, number);
    } else if (!as_json && plain(field->text)) {
        put_text(line, field->text);
    } else {
        put_quoted(line, field->text);
    }
}

void fly_log_setup(enum fly_log_level level, bool json)
{
    max_level = level;
    as_json = json;
}

void fly_log_write(enum fly_log_level level, const char *event, const struct fly_field *fields,
                   size_t count)
{
    struct line line = {.size = 0};
    char now[FLY_TIME_TEXT_SIZE];

    if (level > max_level) {
        return;
    }
    if (level <= FLY_LOG_WARN) {
        put_text(&line, level == FLY_LOG_ERROR ? fly_error_priority() : fly_warning_priority());
    }
    fly_time_format(fly_clock_wall_ms(), now);
    if (as_json) {
        put_text(&line, "{\"time\":");
        put_quoted(&line, now);
        put_text(&line, ",\"level\":");
        put_quoted(&line, level_names[level]);
        put_text(&line, ",\"event\":");
        put_quoted(&line, event);
    } else {
        put_text(&line, now);
        put(&line, " ", 1);
        put_text(&line, level_names[level]);
        put(&line, " ", 1);
        put_text(&line, event);
    }
    for (size_t i = 0; i < count; i++) {
        put_field(&line, &fields[i]);
    }
    if (as_json) {
        put(&line, "}", 1);
    }
    line.text[line.size++] = '\n';
    ssize_t written = write(STDERR_FILENO, line.text, line.size);
    (void)written; /* a log that cannot be written has nowhere to complain */
}
