/* Any text a person gives as a key is refused, or is a valid key that prints and reads back, also
 * from within quotes and blanks. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "client/lib/input/keytext.h"
#include "proto/base/check.h"
#include "proto/model/key.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_read(const char *text)
{
    char wrapped[2 * KEYTEXT_RAW_MAX];
    char printed[FLY_KEY_TEXT_SIZE];
    struct keytext back;
    struct keytext read;
    size_t at = 0;

    if (keytext_read(text, &read, NULL) != FLY_OK) {
        return;
    }
    FLY_CHECK(key_valid(&read.key));
    FLY_CHECK(!read.hashed_raw || key_valid(&read.raw));
    (void)keytext_check(&read, NULL, 0, 0, NULL);
    key_format(&read.key, printed);
    FLY_CHECK(keytext_read(printed, &back, NULL) == FLY_OK);
    FLY_CHECK(key_equal(&read.key, &back.key) && !keytext_open(&back));
    memcpy(wrapped, " \"", 2);
    at = 2;
    for (const char *c = read.text; *c != '\0'; c++) {
        if (*c == '"' || *c == '\\') {
            wrapped[at++] = '\\';
        }
        wrapped[at++] = *c;
    }
    memcpy(wrapped + at, "\"\r\n", 4);
    FLY_CHECK(keytext_read(wrapped, &back, NULL) == FLY_OK);
    FLY_CHECK(key_equal(&read.key, &back.key));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char text[FLY_KEY_TEXT_MAX + 64];
    struct fly_key key;

    if (size >= sizeof text) {
        return 0;
    }
    memcpy(text, data, size);
    text[size] = '\0';
    check_read(text);
    if (key_parse(text, &key)) {
        char printed[FLY_KEY_TEXT_SIZE];
        struct fly_key back;
        FLY_CHECK(key_valid(&key));
        FLY_CHECK(key_home(&key, 7) >= 1);
        key_format(&key, printed);
        FLY_CHECK(key_parse(printed, &back));
        FLY_CHECK(key_equal(&key, &back));
    }
    if (size >= FLY_KEY_SIZE) {
        memcpy(key.bytes, data, FLY_KEY_SIZE);
        if (key_valid(&key)) {
            FLY_CHECK(key_home(&key, 7) <= FLY_TAG_MAX);
        }
    }
    return 0;
}
