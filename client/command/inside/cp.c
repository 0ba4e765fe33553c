/* flyrpc cp - copies files between this computer and a VM, where flyinit is the other end. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "client/apps/app_argument.h"
#include "client/apps/app_service.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/cli/vm_word.h"
#include "client/command/vm/exec_call.h"
#include "proto/base/check.h"
#include "proto/exec/copy.h"
#include "proto/wire/validate.h"

enum { WAIT_MS = 200, BATCH_SIZE = 32768 };

struct transfer {
    struct command command;
    struct exec_target target;
    char word[2 * FLY_NAME_SIZE]; /* APP/SERVICE */
    const char *user;             /* NULL: root */
    const char *local;
    const char *remote;
    bool uploads;
    bool follows;

    struct rpc_stream *stream;
    struct failure *failure;
    struct rpc_reply reply;
    ProtobufCBinaryData unread; /* in `reply` */
    bool begun;
    bool closed;    /* the stream has ended */
    bool succeeded; /* flyinit says so */
    bool copied;    /* this side has done its part */
    size_t batch_size;
    uint8_t batch[BATCH_SIZE];
    /* flyinit's latest line, which is the cause if it fails. */
    char line[RPC_TEXT_SIZE];
    size_t line_size;
    bool line_ended;
    struct copy copy;
};

/* --- the stream --- */

static void say_line(struct transfer *t)
{
    if (t->line_size > 0) {
        command_say(&t->command, "%s: %.*s", t->word, (int)t->line_size, t->line);
    }
    t->line_size = 0;
    t->line_ended = false;
}

static void take_errors(struct transfer *t, ProtobufCBinaryData text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (t->line_ended) {
            say_line(t);
        }
        t->line_ended = text.data[i] == '\n';
        if (!t->line_ended && t->line_size < sizeof t->line) {
            t->line[t->line_size++] = (char)text.data[i];
        }
    }
}

/* Waits briefly for a reply. False: no more will come. */
static bool take_reply(struct transfer *t, int64_t wait_ms)
{
    if (t->closed || session_interrupted()) {
        return false;
    }
    rpc_reply_fini(&t->reply);
    t->unread.len = 0;
    const enum rpc_next next = rpc_stream_next(t->stream, wait_ms, &t->reply);
    if (next == RPC_NEXT_MESSAGE) {
        const Fly__V1__ExecReply *said = (const Fly__V1__ExecReply *)t->reply.message;
        t->begun = true;
        t->unread = said->output;
        t->succeeded = said->ended && said->exit_code == 0;
        take_errors(t, said->errors);
    } else if (next == RPC_NEXT_END) {
        t->closed = true;
        failure_from_reply(t->failure, &t->reply);
    }
    return !t->closed;
}

static bool read_stream(void *user, void *out, size_t size)
{
    struct transfer *t = user;

    for (size_t at = 0; at < size;) {
        if (t->unread.len == 0 && !take_reply(t, WAIT_MS)) {
            return false;
        }
        const size_t part = t->unread.len < size - at ? t->unread.len : size - at;
        if (part > 0) {
            memcpy((uint8_t *)out + at, t->unread.data, part);
            t->unread = (ProtobufCBinaryData){t->unread.len - part, t->unread.data + part};
        }
        at += part;
    }
    return true;
}

static bool send_batch(struct transfer *t, bool last)
{
    Fly__V1__ExecRequest request = FLY__V1__EXEC_REQUEST__INIT;
    enum fly_status status = FLY_RESOURCE_EXHAUSTED;

    request.input = (ProtobufCBinaryData){t->batch_size, t->batch};
    request.input_ends = last;
    t->batch_size = 0;
    while (status == FLY_RESOURCE_EXHAUSTED && take_reply(t, 0)) {
        status = rpc_stream_send(t->stream, &request.base, WAIT_MS);
    }
    return status == FLY_OK;
}

static bool write_stream(void *user, const void *data, size_t size)
{
    struct transfer *t = user;

    FLY_CHECK(size <= sizeof t->batch);
    if (t->batch_size + size > sizeof t->batch && !send_batch(t, false)) {
        return false;
    }
    memcpy(t->batch + t->batch_size, data, size);
    t->batch_size += size;
    return true;
}

static void say_skipped(void *user, const char *path, const char *reason)
{
    const struct transfer *t = user;

    command_say(&t->command, "skipped %s: %s", path, reason);
}

static bool copy_files(struct transfer *t)
{
    struct copy *c = &t->copy;
    char name[COPY_PATH_SIZE];
    const struct copy_destination to = {.path = t->local, .name = name};

    copy_source_name(t->uploads ? t->local : t->remote, name);
    c->record.kind = COPY_REQUEST;
    c->record.mode = (t->uploads ? COPY_UPLOADS : 0) | (t->follows ? COPY_FOLLOWS_SOURCE : 0);
    copy_set_texts(&c->record, t->remote, name);
    if (t->uploads) {
        return copy_put(c) && copy_send(c, t->local, t->follows) && send_batch(t, true);
    }
    return copy_put(c) && send_batch(t, true) && copy_receive(c, &to);
}

static bool attempt(void *user, struct rpc_stream *stream, struct failure *failure)
{
    struct transfer *t = user;

    t->stream = stream;
    t->failure = failure;
    t->closed = false;
    while (!t->begun && take_reply(t, WAIT_MS)) {
    }
    t->copied = t->begun && copy_files(t);
    while (t->copy.error[0] == '\0' && take_reply(t, WAIT_MS)) {
    }
    rpc_reply_fini(&t->reply);
    rpc_stream_close(stream);
    return t->begun;
}

/* --- the result --- */

static int report_success(struct transfer *t)
{
    const struct copy *c = &t->copy;

    say_line(t);
    if (t->target.replicas > 1) {
        command_say(&t->command, "%s has %zu replicas, and only %s %s the files", t->word,
                    t->target.replicas, t->target.vm, t->uploads ? "received" : "was asked for");
    }
    if (t->command.json) {
        command_put_json(json_pack("{s:s,s:I,s:I}", "vm", t->target.vm, "files",
                                   (json_int_t)c->files, "bytes", (json_int_t)c->bytes));
    }
    return EXIT_DONE;
}

static int report(struct transfer *t, struct failure *failure)
{
    char text[2 * RPC_TEXT_SIZE];

    if (t->copied && t->succeeded) {
        return report_success(t);
    }
    if (session_interrupted()) {
        return EXIT_INTERRUPTED;
    }
    if (t->copy.error[0] != '\0') {
        return command_fail_text(&t->command, t->copy.error);
    }
    if (failure->status != FLY_OK) {
        return command_fail_vm(&t->command, failure, t->uploads);
    }
    (void)snprintf(text, sizeof text, "%s: %.*s%s", t->word, (int)t->line_size, t->line,
                   t->line_size == 0 ? "the copy ended early" : "");
    return command_fail_text(&t->command, text);
}

static int run(struct transfer *t)
{
    Fly__V1__ExecRequest first = FLY__V1__EXEC_REQUEST__INIT;
    Fly__V1__ExecStart start = FLY__V1__EXEC_START__INIT;
    Fly__V1__ExecProgram program = FLY__V1__EXEC_PROGRAM__INIT;
    struct failure failure = {0};

    first.start = &start;
    start.vm = t->target.vm;
    start.copy = true;
    if (t->user != NULL) {
        program.user = (char *)(uintptr_t)t->user;
        start.program = &program;
    }
    exec_call_run(&(struct exec_call){&t->command, &first, attempt, t}, &failure);
    const int code = report(t, &failure);
    failure_fini(&failure);
    return code;
}

/* --- the command line --- */

#define RSYNC_HINT "for a reserved machine, use rsync -e 'flyrpc ssh' FILE NAME:PATH"

/* As for Docker, a local path with a colon must begin with / or a dot. */
static bool is_remote(const char *word)
{
    return word[0] != '/' && word[0] != '.' && strchr(word, ':') != NULL;
}

/* Returns the index of the remote one of the two paths. */
static int find_remote(const char *const *paths)
{
    if (is_remote(paths[0]) == is_remote(paths[1])) {
        command_usage(is_remote(paths[0])
                          ? "one of the paths must be local: write a local name with a "
                            "colon as ./NAME"
                          : "one of the paths must be APP[/SERVICE]:PATH");
    }
    return is_remote(paths[0]) ? 0 : 1;
}

/* Without -a, the app precedes the colon, or else is that of the current directory. */
static const char *find_app(struct command *command, const struct command_spec *spec)
{
    struct transfer *t = spec->user;

    if (command->word_count != 2) {
        command_usage("give one SOURCE and one DESTINATION");
    }
    const char **remote = &command->words[find_remote(command->words)];
    if (**remote == ':') {
        return app_argument.find(command, spec);
    }
    (void)snprintf(t->word, sizeof t->word, "%.*s", (int)strcspn(*remote, ":"), *remote);
    *remote = strchr(*remote, ':');
    return t->word;
}

/* A download would replace the link /dev/stdout, and an upload would copy the link /dev/stdin. */
static bool is_stream(const char *path)
{
    static const char *const prefixes[] = {"/dev/std", "/dev/fd/", "/proc/self/fd/"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(prefixes); i++) {
        if (strncmp(path, prefixes[i], strlen(prefixes[i])) == 0) {
            return true;
        }
    }
    return strcmp(path, "-") == 0;
}

static void take_paths(struct transfer *t)
{
    static char absolute[COPY_PATH_SIZE];
    const char *const *paths = t->command.words + 1;

    t->uploads = find_remote(paths) == 1;
    const char *path = paths[t->uploads ? 1 : 0];
    if (*path++ != ':') {
        command_usage("with -a, write the app's path as :PATH");
    }
    t->local = paths[t->uploads ? 0 : 1];
    if (is_stream(t->local)) {
        command_usage("for a stream, use 'flyrpc exec APP -- cat FILE' or 'flyrpc volume export'");
    }
    if (path[0] == '\0') {
        command_usage("a path is empty: write APP:/PATH; " RSYNC_HINT);
    }
    if (t->local[0] == '\0' || strlen(t->local) >= sizeof absolute ||
        (size_t)snprintf(absolute, sizeof absolute, "%s%s", path[0] == '/' ? "" : "/", path) >=
            sizeof absolute) {
        command_usage("a path is empty, or longer than %d bytes", COPY_PATH_SIZE - 1);
    }
    t->remote = absolute;
    if (t->word[0] != '\0') {
        t->command.names_app = false; /* the word may also mean a VM */
    } else {
        (void)snprintf(t->word, sizeof t->word, "%s", t->command.words[0]);
    }
}

static void take(int key, const char *value, void *user)
{
    struct transfer *t = user;

    if (key == 'L') {
        t->follows = true;
    } else if (value[0] == '\0' || !validate_utf8((const uint8_t *)value, strlen(value))) {
        command_usage("--user: the value is empty, or not UTF-8 text");
    } else {
        t->user = value;
    }
}

COMMAND_MAIN(command_cp)
{
    static struct transfer t = {
        .copy = {.read = read_stream, .write = write_stream, .skip = say_skipped, .user = &t}};
    static const struct argp_option options[] = {
        {"follow-link", 'L', NULL, 0, "If SOURCE is a symbolic link, copy its target", 0},
        {"user", 'u', "USER[:GROUP]", 0, "Read and write as this user of the image", 0},
        {0}};
    static const struct command_app app = {"The app of :PATH (default: that of this directory)",
                                           find_app};
    const struct command_spec spec = {
        .name = "flyrpc cp",
        .args_doc = "SOURCE DESTINATION",
        .doc = "Copies a file or a directory to or from a replica of an app, or a VM.\v"
               "One of the paths is APP[/SERVICE]:PATH, where PATH begins at the root directory. "
               "If DESTINATION is a directory, SOURCE is copied into it; DIRECTORY/. stands for "
               "the contents. New files in an image belong to root, or to --user. The image needs "
               "no tar and no shell. Needs a token with scope exec.",
        .app = &app,
        .words_min = 3,
        .words_max = 3,
        .options = options,
        .take = take,
        .user = &t,
    };
    struct stat info;

    command_begin(&t.command, &spec, argc, argv);
    take_paths(&t);
    if (t.uploads && (t.follows ? stat(t.local, &info) : lstat(t.local, &info)) != 0) {
        (void)snprintf(t.copy.error, sizeof t.copy.error, "%s: %s", t.local, strerror(errno));
        return command_end(&t.command, command_fail_text(&t.command, t.copy.error));
    }
    app_argument_find_service(&t.command);
    t.target.process = app_service_take(&t.command, NULL);
    int code = exec_target_choose(&t.command, &t.target);
    code = code == EXIT_DONE ? run(&t) : code;
    if (code == EXIT_ERROR && command_word_is_reservation(&t.command, t.word)) {
        command_say(&t.command, RSYNC_HINT);
    }
    return command_end(&t.command, code);
}
