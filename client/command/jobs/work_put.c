/* flyrpc work put - a job into a queue. Each has a key of its own, so that a lost answer makes no
 * second one. */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/print.h"
#include "client/command/jobs/work.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/time.h"

enum {
    KEY_DELAY = 0x100,
    KEY_PRIORITY,
    KEY_KEY,
    KEY_ATTEMPTS,
    KEY_DATA,
    KEY_WAIT,
    NONCE_SIZE = 16
};

struct input {
    Fly__V1__WorkRequest q;
    const char *data; /* NULL: standard input */
    int64_t wait_ms;  /* 0: it does not wait */
};

static const struct argp_option options[] = {
    {"delay", KEY_DELAY, "TIME", 0, "Delay the job by this time, such as 5m", 0},
    {"priority", KEY_PRIORITY, "high|low", 0, "Priority within the queue", 0},
    {"key", KEY_KEY, "KEY", 0, "Idempotency key: the same key never creates a second job", 0},
    {"attempts", KEY_ATTEMPTS, "N", 0, "Maximum number of attempts (default 5)", 0},
    {"data", KEY_DATA, "TEXT", 0, "Job data (default: read standard input)", 0},
    {"wait", KEY_WAIT, "TIME", OPTION_ARG_OPTIONAL,
     "Wait for the job to finish (default 1h), and print the result instead of the id", 0},
    {0},
};

static int32_t priority(const char *value)
{
    if (strcmp(value, "high") == 0) {
        return 1;
    }
    if (strcmp(value, "low") != 0 && strcmp(value, "normal") != 0) {
        command_usage("--priority must be high, normal or low, not '%.40s'", value);
    }
    return strcmp(value, "low") == 0 ? -1 : 0;
}

static void take(int key, const char *value, void *user)
{
    struct input *in = user;
    char *end = NULL;

    if (key == KEY_DELAY) {
        in->q.delay_ms = (uint64_t)work_duration("--delay", value);
    } else if (key == KEY_PRIORITY) {
        in->q.priority = priority(value);
    } else if (key == KEY_KEY) {
        in->q.key = (char *)(uintptr_t)value;
        if (value[0] == '\0') {
            command_usage("--key is empty");
        }
    } else if (key == KEY_DATA) {
        in->data = value;
    } else if (key == KEY_WAIT) {
        in->wait_ms = value != NULL ? work_duration("--wait", value) : 3600 * 1000;
    } else {
        unsigned long count = strtoul(value, &end, 10);
        if (*end != '\0' || count < 1 || count > 255) {
            command_usage("--attempts must be 1 to 255, not '%.40s'", value);
        }
        in->q.attempts = (uint32_t)count;
    }
}

int work_put(int argc, char **argv)
{
    struct input in = {.wait_ms = 0};
    const struct command_spec spec = {
        .name = "flyrpc work put",
        .args_doc = "QUEUE",
        .doc = "Adds a job to a queue and prints the job's id.\v"
               "The job's data is read from standard input and can be binary. The job is stored on "
               "disk before the id is printed. The first job creates the queue.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = take,
        .user = &in,
    };
    struct rpc_reply reply = {0};
    struct command command;
    uint8_t nonce[NONCE_SIZE];
    char key[2 * NONCE_SIZE + 1];
    uint8_t *data = NULL;
    size_t size = 0;
    int code = EXIT_DONE;

    fly__v1__work_request__init(&in.q);
    command_begin(&command, &spec, argc, argv);
    if (in.data == NULL) {
        data = work_read_file(STDIN_FILENO, WORK_DATA_MAX, &size);
        if (size > WORK_DATA_MAX) {
            command_usage(
                "job data is limited to %d bytes: store the data elsewhere and pass a reference",
                WORK_DATA_MAX);
        }
    }
    if (in.q.key[0] == '\0') {
        randombytes_buf(nonce, sizeof nonce);
        fly_hex_encode(nonce, sizeof nonce, key);
        in.q.key = key;
    }
    in.q.kind = FLY__V1__WORK_KIND__WORK_KIND_PUT;
    in.q.queue = (char *)(uintptr_t)command.words[0];
    in.q.data = data != NULL
                    ? (ProtobufCBinaryData){size, data}
                    : (ProtobufCBinaryData){strlen(in.data), (uint8_t *)(uintptr_t)in.data};
    if (work_call(&command, &in.q, &reply, &code) == FLY_OK) {
        const Fly__V1__WorkJob *job = work_job_of(&reply);
        if (job == NULL) {
            code = command_fail_text(&command, "the edge accepted the job without an id");
        } else if (in.wait_ms > 0) {
            code = work_await(&command, job->id, in.wait_ms);
        } else if (command.json) {
            command_put_json(shape_job(job));
        } else {
            command_did(&command, "job %s", job->id);
            (void)puts(job->id);
        }
    }
    rpc_reply_fini(&reply);
    free(data);
    return command_end(&command, code);
}
