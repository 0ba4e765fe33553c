/* admission_merge - makes the join tokens of two key holders equal. */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "node/cluster/keys/admission_parts.h"
#include "proto/base/check.h"

char *admission_book_export(const struct admission_book *book, int64_t now_ms)
{
    json_t *tokens = json_array();

    for (size_t i = 0; i < book->count; i++) {
        if (book->tokens[i].expires_ms > now_ms) {
            FLY_CHECK(json_array_append_new(tokens, admission_token_json(&book->tokens[i])) == 0);
        }
    }
    char *text = json_dumps(tokens, JSON_COMPACT);
    FLY_CHECK(text != NULL);
    json_decref(tokens);
    return text;
}

static int by_node(const void *a, const void *b)
{
    return memcmp(&((const struct admission_bearer *)a)->node,
                  &((const struct admission_bearer *)b)->node, sizeof(struct node_id));
}

/* Keeps the lowest ids, so that the result does not depend on the order of merges. */
static bool merge_bearers(struct admission_token *into, const struct admission_token *from)
{
    struct admission_bearer all[2 * ADMISSION_USES_MAX];
    uint32_t count = into->bearer_count;

    memcpy(all, into->bearers, count * sizeof all[0]);
    for (uint32_t i = 0; i < from->bearer_count; i++) {
        bool known = false;
        for (uint32_t j = 0; j < count && !known; j++) {
            known = node_id_equal(&all[j].node, &from->bearers[i].node);
        }
        if (!known) {
            all[count++] = from->bearers[i];
        }
    }
    if (count == into->bearer_count) {
        return false;
    }
    qsort(all, count, sizeof all[0], by_node);
    into->overdrawn = into->overdrawn || count > into->uses;
    into->bearer_count = count < into->uses ? count : into->uses;
    memcpy(into->bearers, all, into->bearer_count * sizeof all[0]);
    return true;
}

static bool merge_token(struct admission_book *book, const struct admission_token *from)
{
    struct admission_token *into = admission_book_find(book, from->id);

    if (into == NULL) {
        if (book->count == ADMISSION_TOKENS_MAX) {
            return false;
        }
        size_t at = book->count++;
        for (; at > 0 && book->tokens[at - 1].created_ms > from->created_ms; at--) {
            book->tokens[at] = book->tokens[at - 1];
        }
        book->tokens[at] = *from;
        return true;
    }
    const bool flagged = (from->revoked && !into->revoked) || (from->overdrawn && !into->overdrawn);
    into->revoked = into->revoked || from->revoked;
    into->overdrawn = into->overdrawn || from->overdrawn;
    return merge_bearers(into, from) || flagged;
}

enum fly_status admission_book_merge(struct admission_book *book, const char *text, int64_t now_ms,
                                     struct fly_error *error)
{
    json_t *tokens = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    struct admission_token token;
    bool valid = json_is_array(tokens);

    for (size_t i = 0; valid && i < json_array_size(tokens); i++) {
        valid = admission_token_take(json_array_get(tokens, i), &token);
    }
    admission_book_drop_old(book, now_ms);
    for (size_t i = 0; valid && i < json_array_size(tokens); i++) {
        if (admission_token_take(json_array_get(tokens, i), &token) && token.expires_ms > now_ms &&
            merge_token(book, &token)) {
            book->unsaved = true;
        }
    }
    json_decref(tokens);
    if (!valid) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "the list of join tokens is invalid");
    }
    const enum fly_status status = book->unsaved ? admission_book_save(book, error) : FLY_OK;
    book->unsaved = status != FLY_OK;
    return status;
}

static uint32_t hash_of(const struct admission_token *token, const void *part, size_t size)
{
    uint8_t key[crypto_shorthash_KEYBYTES] = {0};
    uint8_t hash[crypto_shorthash_BYTES];

    memcpy(key, token->id, sizeof token->id);
    (void)crypto_shorthash(hash, part, size, key);
    return fly_load_u32(hash);
}

uint32_t admission_book_digest(const struct admission_book *book, int64_t now_ms)
{
    uint32_t digest = 0;

    for (size_t i = 0; i < book->count; i++) {
        const struct admission_token *token = &book->tokens[i];
        const uint8_t flags[] = {token->revoked, token->overdrawn};
        if (token->expires_ms <= now_ms) {
            continue;
        }
        digest ^= hash_of(token, flags, sizeof flags);
        for (uint32_t j = 0; j < token->bearer_count; j++) {
            digest ^= hash_of(token, &token->bearers[j].node, sizeof token->bearers[j].node);
        }
    }
    return digest;
}
