/* front_tokens_file - the token book as messages, on the wire and in the state folder. */
#include <stdlib.h>
#include <string.h>

#include "node/auth/front_tokens_parts.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/wire/validate.h"

enum { FILE_MAX = 4 << 20, UNPACKED_MAX = 16 << 20 };

#define TIME_MAX_MS (INT64_MAX / 2)

/* --- messages --- */

void token_note_fill(struct note_message *m, const struct token_note *note)
{
    m->pb = (Fly__V1__TokenNote)FLY__V1__TOKEN_NOTE__INIT;
    m->pb.kind = (Fly__V1__TokenNoteKind)note->kind;
    m->pb.value = (char *)note->value;
    m->pb.subject = (char *)note->subject;
    token_scopes_format(note->scopes, ' ', m->scope);
    m->pb.scope = m->scope;
    m->pb.expires_at_ms = note->expires_ms;
    m->pb.revoked_at_ms = note->revoked_ms;
    m->pb.used_at_ms = note->used_ms;
    m->pb.issued_at_ms = note->issued_ms;
    m->pb.removed_at_ms = note->removed_ms;
    m->pb.ended_removal_ms = note->ended_removal_ms;
    m->pb.set_at_ms = note->set_ms;
    m->pb.setting = (ProtobufCBinaryData){note->setting_size, (uint8_t *)note->setting};
}

bool token_note_read(const Fly__V1__TokenNote *pb, struct token_note *out)
{
    *out = (struct token_note){.kind = (enum token_note_kind)pb->kind,
                               .expires_ms = pb->expires_at_ms,
                               .revoked_ms = pb->revoked_at_ms,
                               .used_ms = pb->used_at_ms,
                               .issued_ms = pb->issued_at_ms > 0 ? pb->issued_at_ms : 0,
                               .removed_ms = pb->removed_at_ms,
                               .ended_removal_ms = pb->ended_removal_ms,
                               .set_ms = pb->set_at_ms};
    if (pb->setting.len > TOKEN_SETTING_MAX) {
        return false;
    }
    if (pb->setting.len > 0) {
        out->setting_size = (uint8_t)pb->setting.len;
        memcpy(out->setting, pb->setting.data, pb->setting.len);
    }
    if (!token_scopes_parse(pb->scope, ' ', &out->scopes)) {
        out->scopes = 0;
    }
    return fly_copy_string(out->value, sizeof out->value, pb->value) &&
           fly_copy_string(out->subject, sizeof out->subject, pb->subject) && token_note_ok(out) &&
           out->expires_ms > 0 && out->set_ms < TIME_MAX_MS && out->revoked_ms >= 0 &&
           out->revoked_ms < TIME_MAX_MS && out->used_ms >= 0 && out->ended_removal_ms >= 0 &&
           out->ended_removal_ms <= out->removed_ms && out->removed_ms <= out->revoked_ms;
}

Fly__V1__TokenNote **token_notes_all(const struct token_book *book, struct note_message **out)
{
    size_t count = token_book_count(book);
    struct note_message *messages = calloc(count + 1, sizeof *messages);
    Fly__V1__TokenNote **pointers = calloc(count + 1, sizeof(void *));

    FLY_CHECK(messages != NULL && pointers != NULL);
    for (size_t i = 0; i < count; i++) {
        token_note_fill(&messages[i], token_book_at(book, i));
        pointers[i] = &messages[i].pb;
    }
    *out = messages;
    return pointers;
}

/* --- the file --- */

void token_notes_load(struct token_book *book, const struct folder *folder)
{
    const ProtobufCMessageDescriptor *type = &fly__v1__tokens_reply__descriptor;
    char *text = malloc(FILE_MAX);
    ssize_t size = -1;
    size_t unpacked = 0;
    struct fly_error error;

    FLY_CHECK(text != NULL);
    if (folder_read(folder, BOOK_FILE, text, FILE_MAX, &size, &error) == FLY_OK && size > 0) {
        const struct fly_bytes bytes = {(const uint8_t *)text, (size_t)size};
        Fly__V1__TokensReply *all =
            validate_message(type, bytes, UNPACKED_MAX, &unpacked, &error) == FLY_OK
                ? fly__v1__tokens_reply__unpack(NULL, bytes.size, bytes.data)
                : NULL;
        for (size_t i = 0; all != NULL && i < all->n_tokens; i++) {
            struct token_note note;
            if (token_note_read(all->tokens[i], &note)) {
                (void)token_book_merge(book, &note, NULL);
            }
        }
        if (all == NULL) { /* the others tell it anew */
            fly_log_warn("tokens.not_read", F_STR("file", BOOK_FILE), F_STR("error", error.text));
        } else {
            fly__v1__tokens_reply__free_unpacked(all, NULL);
        }
    }
    free(text);
}

void token_notes_save(struct front_tokens *t)
{
    uint64_t version = token_book_version(t->book);
    struct note_message *messages = NULL;
    Fly__V1__TokensReply all = FLY__V1__TOKENS_REPLY__INIT;

    if (version == t->handed || t->file == NULL) {
        return;
    }
    all.tokens = token_notes_all(t->book, &messages);
    all.n_tokens = token_book_count(t->book);
    size_t size = fly__v1__tokens_reply__get_packed_size(&all);
    uint8_t *bytes = malloc(size + 1);
    FLY_CHECK(bytes != NULL);
    (void)fly__v1__tokens_reply__pack(&all, bytes);
    late_file_put(t->file, bytes, size, version);
    t->handed = version;
    free(all.tokens);
    free(messages);
}
