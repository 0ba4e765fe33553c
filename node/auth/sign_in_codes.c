/* sign_in_codes - single-use codes that stand for a user's token, for minutes at one edge. */
#include <sodium.h>
#include <string.h>

#include "fly/v1/sign_in_codes.rpc.h"
#include "node/server/handler.h"
#include "proto/auth/token.h"

enum { CODE_BYTES = 32, CODES_MAX = 128, USER_CODES_MAX = 8, LIFE_S = 120, DEVICE_LIFE_S = 600 };

struct code {
    int64_t until_ms; /* boot clock; 0: unused */
    int64_t created_ms;
    uint8_t session[crypto_generichash_BYTES]; /* the hash of its id, which may be empty */
    char text[2 * CODE_BYTES + 1];
    char subject[TOKEN_SUBJECT_SIZE];
    char token[TOKEN_TEXT_MAX + 1];
};

static struct code codes[CODES_MAX]; /* the loop's thread only */

static void expire(int64_t now_ms)
{
    for (size_t i = 0; i < CODES_MAX; i++) {
        if (codes[i].until_ms != 0 && codes[i].until_ms <= now_ms) {
            sodium_memzero(&codes[i], sizeof codes[i]);
        }
    }
}

/* NULL: the codes of other users fill the table. */
static struct code *find_place(const char *subject)
{
    struct code *unused = NULL;
    struct code *oldest = NULL;
    size_t count = 0;

    for (struct code *c = codes; c < codes + CODES_MAX; c++) {
        if (c->until_ms == 0) {
            unused = unused != NULL ? unused : c;
        } else if (strcmp(c->subject, subject) == 0) {
            oldest = oldest == NULL || c->created_ms < oldest->created_ms ? c : oldest;
            count++;
        }
    }
    return count < USER_CODES_MAX && unused != NULL ? unused : oldest;
}

static void hash_session(ProtobufCBinaryData id, uint8_t out[static crypto_generichash_BYTES])
{
    (void)crypto_generichash(out, crypto_generichash_BYTES, id.data, id.len, NULL, 0);
}

static void withdraw(ProtobufCBinaryData id)
{
    uint8_t session[crypto_generichash_BYTES];

    hash_session(id, session);
    for (size_t i = 0; i < CODES_MAX; i++) {
        if (sodium_memcmp(codes[i].session, session, sizeof session) == 0) {
            sodium_memzero(&codes[i], sizeof codes[i]);
        }
    }
}

static void create(struct front *f, const struct front_request *in)
{
    const Fly__V1__CreateSignInCodeRequest *request = in->message;
    Fly__V1__SignInCode reply = FLY__V1__SIGN_IN_CODE__INIT;
    uint8_t random[CODE_BYTES];

    (void)f;
    expire(in->now.boot_ms);
    struct code *code = find_place(in->user->subject);
    if (code == NULL || in->token == NULL) {
        front_turn_away(in->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OVERLOADED, true, NULL,
                        "this edge cannot create a sign-in code now");
        return;
    }
    randombytes_buf(random, sizeof random);
    (void)sodium_bin2hex(code->text, sizeof code->text, random, sizeof random);
    (void)fly_copy_string(code->subject, sizeof code->subject, in->user->subject);
    (void)fly_copy_string(code->token, sizeof code->token, in->token);
    hash_session(request->session, code->session);
    reply.life_s = request->for_other_device ? DEVICE_LIFE_S : LIFE_S;
    code->created_ms = in->now.boot_ms;
    code->until_ms = in->now.boot_ms + reply.life_s * INT64_C(1000);
    reply.code = code->text;
    rpc_call_reply(in->call, &reply.base);
}

static void redeem(struct front *f, const struct front_request *in)
{
    const Fly__V1__SignInCode *request = in->message;
    Fly__V1__RedeemedSignInCode reply = FLY__V1__REDEEMED_SIGN_IN_CODE__INIT;
    const size_t size = sizeof codes[0].text - 1;

    (void)f;
    expire(in->now.boot_ms);
    if (request->ended_session.len > 0) {
        withdraw(request->ended_session);
        rpc_call_reply(in->call, &reply.base);
        return;
    }
    for (size_t i = 0; strlen(request->code) == size && i < CODES_MAX; i++) {
        if (codes[i].until_ms != 0 && sodium_memcmp(codes[i].text, request->code, size) == 0) {
            reply.token = codes[i].token;
            rpc_call_reply(in->call, &reply.base);
            sodium_memzero(&codes[i], sizeof codes[i]);
            return;
        }
    }
    front_turn_away(in->call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                    "create a new code with \"Add a device\" in a signed-in browser, or run "
                    "`flyrpc dash --open` again",
                    "the sign-in code was already used, or has expired");
}

const struct front_method sign_in_code_methods[] = {
    {&rpc_sign_in_codes_create, .scope = TOKEN_SCOPE_READ, .route = ROUTE_EDGE, .handle = create},
    {&rpc_sign_in_codes_redeem, .open = true, .handle = redeem},
    {.method = NULL},
};
