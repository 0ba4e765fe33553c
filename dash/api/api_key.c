#include "dash/api/api_key.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/lib/launching.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

bool api_key_take(struct http_call *call, struct keytext *out, bool *given)
{
    const char *text = http_header(call, "idempotency-key");
    struct fly_error error = {0};
    char words[FLY_ERROR_TEXT_SIZE + 32];

    *given = text[0] != '\0';
    if (!*given || keytext_read(text, out, &error) == FLY_OK) {
        return true;
    }
    (void)snprintf(words, sizeof words, "Idempotency-Key: %s", error.text);
    api_refuse(call,
               &(struct api_refusal){.status = 400,
                                     .code = "KEY_INVALID",
                                     .message = words,
                                     .hint = "use any string of 1 to 256 bytes, such as a UUID"});
    return false;
}

struct asking {
    struct keytext key;
    void (*run)(struct action *action, struct session *session, struct failure *failure);
};

/* On a thread of the pool. */
static void ask_then_run(struct action *action, struct session *session, struct failure *failure)
{
    struct task *task = FLY_CONTAINER(action, struct task, action);
    const struct asking *asking = task->user;

    if (session != NULL &&
        launching_settle(session, &asking->key, task->until_ms - fly_clock_boot_ms(), &task->key,
                         failure) != FLY_OK) {
        session = NULL;          /* the failure is the launch's */
        task->key_given = false; /* only the text as it came may be tried again */
    }
    asking->run(action, session, failure);
}

void api_key_ask(struct task *task, const struct keytext *key)
{
    struct asking *asking = calloc(1, sizeof *asking);

    FLY_CHECK(asking != NULL);
    *asking = (struct asking){.key = *key, .run = task->action.run};
    task->user = asking;
    task->action.run = ask_then_run;
}

void api_key_forget(struct task *task)
{
    free(task->user);
    task->user = NULL;
}
