/* The commands of a git push: every prefix agrees with the whole, and each ref gets one status. */
#include <stdlib.h>
#include <string.h>

#include "dash/platform/git/wire.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_report(struct fly_bytes body, const struct git_commands *commands)
{
    char *text = NULL;
    size_t size = 0;
    size_t lines = 0;
    FILE *out = open_memstream(&text, &size);

    FLY_CHECK(out != NULL);
    git_put_report(out, body, false, "no");
    FLY_CHECK(fclose(out) == 0);
    for (size_t at = 0; memcmp(text + at, "0000", 4) != 0; lines++) {
        const char digits[] = {text[at], text[at + 1], text[at + 2], text[at + 3], '\0'};
        at += strtoul(digits, NULL, 16);
        FLY_CHECK(at + 4 <= size);
    }
    FLY_CHECK(lines == commands->count + 1);
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct git_commands commands;
    struct git_commands part;

    if (git_commands_read((struct fly_bytes){data, size}, &commands) != GIT_PARSE_DONE) {
        return 0;
    }
    FLY_CHECK(commands.size <= size && (commands.branch == NULL) != (commands.refusal == NULL));
    FLY_CHECK(git_commands_read((struct fly_bytes){data, commands.size - 1}, &part) ==
              GIT_PARSE_MORE);
    FLY_CHECK(git_commands_read((struct fly_bytes){data, commands.size / 2}, &part) ==
              GIT_PARSE_MORE);
    check_report((struct fly_bytes){data, commands.size}, &commands);
    return 0;
}
