#include "node/placement/front_key.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "client/lib/input/keytext.h"
#include "proto/wire/validate.h"

enum { UUID_LENGTH = 36 };

static bool read_binary(ProtobufCBinaryData given, struct fly_key *out)
{
    if (given.len != FLY_KEY_SIZE) {
        return false;
    }
    memcpy(out->bytes, given.data, FLY_KEY_SIZE);
    return key_valid(out);
}

/* Protobuf's JSON mapping decodes a string in a bytes field as base64, and a UUID happens to be
 * valid base64url that loses no bit. Other text may lose its last bits, and would then collide. */
static bool recover_uuid(ProtobufCBinaryData given, char out[static UUID_LENGTH + 1])
{
    if (given.len != (size_t)UUID_LENGTH / 4 * 3) {
        return false;
    }
    (void)sodium_bin2base64(out, UUID_LENGTH + 1, given.data, given.len,
                            sodium_base64_VARIANT_URLSAFE);
    return strspn(out, "0123456789abcdefABCDEF-") == UUID_LENGTH && out[8] == '-' &&
           out[13] == '-' && out[18] == '-' && out[23] == '-';
}

static enum fly_status read_text(ProtobufCBinaryData given, struct keytext *out,
                                 struct fly_error *error)
{
    char text[KEYTEXT_RAW_MAX + 1];

    *out = (struct keytext){.text = ""};
    if (given.len == 0 || given.len > KEYTEXT_RAW_MAX) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "the value must have 1 to %d bytes",
                             FLY_KEY_TEXT_MAX);
    }
    if (memchr(given.data, '\0', given.len) == NULL && validate_utf8(given.data, given.len)) {
        memcpy(text, given.data, given.len);
        text[given.len] = '\0';
    } else if (!recover_uuid(given, text)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the value is neither UTF-8 text nor a well-formed key of %d bytes",
                             FLY_KEY_SIZE);
    }
    return keytext_read(text, out, error);
}

bool front_key_parse(ProtobufCBinaryData given, struct fly_key *out)
{
    struct keytext text;
    struct fly_error error;

    if (read_binary(given, out)) {
        return true;
    }
    const enum fly_status status = read_text(given, &text, &error);
    *out = text.key;
    return status == FLY_OK;
}

void front_key_text(ProtobufCBinaryData given, const struct fly_key *key,
                    char out[static FLY_KEY_TEXT_MAX + 1])
{
    struct keytext text;
    struct fly_error error;

    if (read_text(given, &text, &error) == FLY_OK && key_equal(&text.key, key)) {
        memcpy(out, text.text, sizeof text.text);
    } else {
        key_format(key, out);
    }
}

void front_key_of_waiter(char out[static FLY_KEY_TEXT_MAX + 1])
{
    uint8_t random[FLY_KEY_RANDOM_SIZE];

    randombytes_buf(random, sizeof random);
    keytext_of_waiter(random, out);
}

/* False: refused here. */
static bool take_text(const struct front *f, struct rpc_call *call, ProtobufCBinaryData given,
                      struct fly_key *out)
{
    struct keytext text;
    struct fly_error error;
    enum fly_status status = read_text(given, &text, &error);

    if (status == FLY_OK && text.doubtful[0] != '\0') {
        struct region_tags tags;
        region_tags_fill(&tags, f->config.catalog);
        status =
            keytext_check(&text, tags.pointers, tags.count, front_wall_ms(f, host_now()), &error);
    }
    if (status != FLY_OK) {
        front_refuse(call, status, FLY__V1__REASON__REASON_KEY_INVALID, false,
                     "send a UUID, which JSON must encode as base64", "invalid key: %s",
                     error.text);
    }
    *out = text.key;
    return status == FLY_OK;
}

bool front_key_take(const struct front *f, struct rpc_call *call, ProtobufCBinaryData given,
                    struct launch_spec *spec)
{
    const struct peer *peer = rpc_call_peer(call);

    /* Other clients, such as a REQ socket, may send a request twice without being asked to. */
    spec->keyless = given.len == 0 && peer->over_grpc && !spec->cancel;
    if (!spec->keyless && !read_binary(given, &spec->key) &&
        !take_text(f, call, given, &spec->key)) {
        return false;
    }
    spec->spreads = spec->keyless || !key_minted(&spec->key);
    return true;
}

static uint32_t choose_home(const struct front *f, const struct launch_spec *spec, uint32_t avoid)
{
    for (uint32_t i = 0; i < spec->region_count; i++) {
        for (uint32_t k = 0; k < spec->regions[i].candidate_count; k++) {
            if (spec->regions[i].candidates[k] != avoid) {
                return spec->regions[i].candidates[k];
            }
        }
    }
    uint32_t slices[STREAMS_MAX] = {f->config.root_tag};
    const uint32_t home = router_key_home(f->config.router);
    (void)front_slices_from(f, 0, slices);
    return home != 0 ? home : slices[0];
}

void front_key_generate(const struct front *f, struct launch_spec *spec, uint32_t avoid,
                        struct owner_now now)
{
    uint8_t random[FLY_KEY_RANDOM_SIZE];

    randombytes_buf(random, sizeof random);
    key_mint(&spec->key, choose_home(f, spec, avoid), (uint32_t)(front_wall_ms(f, now) / 1000),
             random);
    spec->spreads = false;
}

void front_key_advise(const struct launch_spec *spec, struct refusal *r)
{
    char key[FLY_KEY_TEXT_SIZE];

    /* A program's variables are bound to the key that the request had, so its retry would differ.
     */
    if (spec->keyless) {
        key_format(&spec->key, key);
        (void)snprintf(
            r->hint, sizeof r->hint, "%s with the key %s, as text",
            workload_given(&spec->workload) ? "to find the VM, call Cancel" : "try again", key);
    }
}
