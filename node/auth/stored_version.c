#include "node/auth/stored_version.h"

#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "node/auth/feature_state.h"
#include "node/auth/front_tokens_parts.h"
#include "proto/base/check.h"
#include "proto/model/cluster_version.h"

#define SUBJECT "cluster-version"

static uint32_t version_in(const struct token_book *book)
{
    const struct token_note *note = token_book_find(book, TOKEN_NOTE_AUDIENCE, SUBJECT);

    return note != NULL && note->set_ms <= UINT32_MAX ? (uint32_t)note->set_ms : 0;
}

uint32_t stored_version_get(const struct front *f)
{
    return version_in(auth_state(f)->tokens->book);
}

uint32_t stored_version_read(const struct folder *folder)
{
    void *memory = calloc(1, token_book_size());
    uint8_t key[crypto_shorthash_KEYBYTES];

    FLY_CHECK(memory != NULL);
    randombytes_buf(key, sizeof key);
    struct token_book *book = token_book_init(memory, key);
    token_notes_load(book, folder);
    const uint32_t version = version_in(book);
    free(memory);
    return version;
}

void stored_version_raise(struct front *f, uint32_t version)
{
    struct token_note note = {
        .kind = TOKEN_NOTE_AUDIENCE, .value = SUBJECT, .set_ms = version, .expires_ms = INT64_MAX};

    note.setting_size = (uint8_t)strlen(software_format(version, (char *)note.setting));
    (void)token_note_down(auth_state(f)->tokens, &note);
}
