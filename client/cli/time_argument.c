#include "client/cli/time_argument.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/command.h"
#include "client/lib/moment/moment_words.h"
#include "proto/base/append.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

enum { JOINED_SIZE = 80, JOINED_MAX = 16, WORDS_MAX = 6 };

int64_t time_argument(const char *option, const char *text, struct moment_frame frame)
{
    struct fly_error error;
    int64_t ms = 0;

    if (moment_parse(text, frame, &ms, &error) != FLY_OK) {
        command_usage("%s: %s", option, error.text);
    }
    return ms;
}

int64_t time_argument_behind(const char *option, const char *text, int64_t now_ms)
{
    return time_argument(option, text,
                         (struct moment_frame){.direction = MOMENT_BEHIND, .now_ms = now_ms});
}

static bool takes_time(const struct argp_option *options, const char *name, size_t length)
{
    static const char *const values[] = {"TIME", "DURATION", "WHEN", "WHEN|BYTE"};

    for (; options != NULL && (options->name != NULL || options->key != 0); options++) {
        if (options->name == NULL || options->arg == NULL || strlen(options->name) != length ||
            strncmp(options->name, name, length) != 0 ||
            ((options->flags & OPTION_ARG_OPTIONAL) != 0 && name[length] != '=')) {
            continue;
        }
        for (size_t i = 0; i < FLY_ARRAY_COUNT(values); i++) {
            if (strcmp(options->arg, values[i]) == 0) {
                return true;
            }
        }
    }
    return false;
}

static bool is_duration(const char *text)
{
    int64_t ms = 0;

    return fly_duration_parse(text + (text[0] == '+'), &ms);
}

/* A word after a time may be a machine or an app, so it counts as a zone only in capitals. */
static bool is_time(const char *text)
{
    struct moment_words words;

    return moment_words_read(text, &words) &&
           strpbrk(words.abbreviation, "abcdefghijklmnopqrstuvwxyz") == NULL;
}

/* The value begins at `offset` in words[0]. Returns how many further words that now includes. */
static int join_value(char **words, int count, size_t offset)
{
    static char kept[JOINED_MAX][JOINED_SIZE];
    static size_t kept_count;
    char text[JOINED_SIZE] = "";
    size_t size = 0;
    int taken = 0;

    /* A whole duration takes no more words: in --timeout 5s 12d, the second is a VM's id. */
    if (is_duration(words[0] + offset) || kept_count == JOINED_MAX) {
        return 0;
    }
    fly_text_append(text, sizeof text, &size, "%s", words[0]);
    for (int i = 1; i < WORDS_MAX && i < count && words[i][0] != '\0'; i++) {
        fly_text_append(text, sizeof text, &size, " %s", words[i]);
        if (strlen(text) + 1 < sizeof text &&
            (is_time(text + offset) || (i == 1 && is_duration(text + offset)))) {
            (void)fly_copy_string(kept[kept_count], JOINED_SIZE, text);
            taken = i;
        }
    }
    if (taken > 0) {
        words[0] = kept[kept_count++];
    }
    return taken;
}

int time_argument_join(const struct argp_option *const *tables, size_t table_count, int argc,
                       char **argv)
{
    for (int i = 1; i + 1 < argc && strcmp(argv[i], "--") != 0; i++) {
        const size_t length = strcspn(argv[i], "=");
        const bool has_value = argv[i][length] == '=';
        bool is_timed = false;

        for (size_t k = 0; k < table_count && strncmp(argv[i], "--", 2) == 0; k++) {
            is_timed = is_timed || takes_time(tables[k], argv[i] + 2, length - 2);
        }
        if (is_timed) {
            i += !has_value;
            const int taken = join_value(argv + i, argc - i, has_value ? length + 1 : 0);
            for (int k = i + 1; taken > 0 && k < argc; k++) {
                argv[k] = k + taken < argc ? argv[k + taken] : NULL;
            }
            argc -= taken;
        }
    }
    return argc;
}

void time_argument_check_rest(const char *previous, const char *word)
{
    char text[JOINED_SIZE];

    (void)snprintf(text, sizeof text, "%.30s %.30s", previous != NULL ? previous : "", word);
    if (is_duration(word) || is_duration(text)) {
        command_usage("unexpected argument '%.80s': put a duration of several words in quotes, as "
                      "in \"1 day 2 hours\"",
                      word);
    }
}
