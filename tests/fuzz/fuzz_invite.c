/* Any word is refused or is an invite that prints and reads back; so are any bytes under a check
 * that fits. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <sodium.h>

#include "proto/auth/base64.h"
#include "proto/base/check.h"
#include "proto/model/invite.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_word(const char *word)
{
    struct invite invite;
    struct invite back;
    char printed[INVITE_TEXT_MAX];
    struct fly_key key;

    if (invite_decode(word, &invite, NULL) != FLY_OK) {
        return;
    }
    FLY_CHECK(invite.edges[0] != '\0' && invite.subject[0] != '\0' && invite.scopes != 0);
    (void)invite_encode(&invite, printed);
    FLY_CHECK(invite_decode(printed, &back, NULL) == FLY_OK);
    FLY_CHECK(memcmp(&invite, &back, sizeof back) == 0);
    invite_key(&invite, &key);
    FLY_CHECK(key_valid(&key));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char word[2 * INVITE_TEXT_MAX] = "fly-invite-1.";
    uint8_t bytes[INVITE_TEXT_MAX];
    uint8_t hash[32];

    if (size >= INVITE_TEXT_MAX - 4) {
        return 0;
    }
    memcpy(bytes, data, size);
    (void)crypto_generichash(hash, sizeof hash, bytes, size, NULL, 0);
    memcpy(bytes + size, hash, 4);
    (void)base64_encode(bytes, size + 4, word + strlen(word), sizeof word - strlen(word));
    check_word(word);
    memcpy(word, data, size);
    word[size] = '\0';
    check_word(word);
    return 0;
}
