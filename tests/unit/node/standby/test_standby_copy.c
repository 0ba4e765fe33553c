/* What a standby keeps when its group changes, and when an old copy expires. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/standby/core/copy.h"
#include "proto/base/check.h"

/* Each letter is a volume. */
static size_t split(const char *letters, char *out[static 4])
{
    static char names[][2] = {"a", "b", "c", "d"};

    for (size_t i = 0; letters[i] != '\0'; i++) {
        out[i] = names[letters[i] - 'a'];
    }
    return strlen(letters);
}

static void test_narrow(void **state)
{
    static const struct {
        const char *what;
        const char *before;
        uint32_t volume, offset, whole;
        const char *after;
        size_t kept;
        uint32_t new_volume, new_offset, new_whole;
    } rows[] = {
        {"one joins", "ab", 2, 0, 0, "abc", 2, 2, 0, 2},
        {"one leaves", "abc", 3, 0, 0, "ac", 2, 2, 0, 2},
        {"the first transfer continues", "ab", 1, 7, 0, "abc", 2, 1, 7, 0},
        {"a second one joins early", "ab", 1, 7, 1, "abc", 2, 1, 7, 1},
        {"the partial one leaves", "abc", 1, 7, 1, "ac", 1, 1, 0, 1},
        {"a promotion drops the partial one", "ab", 1, 7, 1, "a", 1, 1, 0, 1},
        {"one left and came back", "ab", 2, 0, 0, "bca", 1, 1, 0, 1},
        {"nothing applies", "ab", 1, 0, 1, "bc", 0, 0, 0, 0},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        Fly__V1__StandbyCopy copy = FLY__V1__STANDBY_COPY__INIT;
        Fly__V1__StandbyRound round = FLY__V1__STANDBY_ROUND__INIT;
        Fly__V1__StandbyCursor cursor = FLY__V1__STANDBY_CURSOR__INIT;
        char *before[4];
        char *after[4];
        copy.role = ROLE_STANDBY;
        copy.volumes = before;
        copy.n_volumes = split(rows[i].before, before);
        copy.whole = rows[i].whole;
        copy.round = &round;
        round.cursor = &cursor;
        cursor.volume = rows[i].volume;
        cursor.offset = rows[i].offset;
        const size_t kept = copy_narrow(&copy, after, split(rows[i].after, after));
        if (kept != rows[i].kept || copy.whole != rows[i].new_whole ||
            (kept == 0
                 ? copy.round != NULL
                 : cursor.volume != rows[i].new_volume || cursor.offset != rows[i].new_offset)) {
            fail_msg("%s: kept %zu, of which %u whole", rows[i].what, kept, copy.whole);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_narrow),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
