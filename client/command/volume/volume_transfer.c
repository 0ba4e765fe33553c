#include "client/command/volume/volume_transfer.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/apps/database_secrets.h"
#include "client/apps/trash/deletion.h"
#include "client/cli/arguments.h"
#include "client/cli/print.h"
#include "client/command/volume/stranded.h"
#include "client/command/volume/volume_find.h"
#include "client/lib/output/progress.h"
#include "client/lib/output/shape.h"
#include "client/lib/volume/transfer.h"
#include "proto/base/time.h"
#include "proto/model/mounts.h"
#include "proto/model/workload.h"

enum { KEY_MACHINE = 0x200, KEY_SUBJECT, KEY_IMAGE, KEY_SNAPSHOT, KEY_SIZE, KEY_YES, KEY_PURGE };

struct job {
    struct command command;
    struct volume_wish wish;
    struct volume_host host;
    struct volume_transfer transfer;
    char name[VOLUME_NAME_SIZE];
    const char *file; /* NULL: stdin or stdout */
    uint64_t file_bytes;
    uint64_t done_bytes;
};

static void take(int key, const char *value, void *user)
{
    struct job *job = user;
    struct volume_transfer *t = &job->transfer;

    if (key == KEY_MACHINE) {
        job->wish.machine = value;
    } else if (key == KEY_SUBJECT) {
        job->wish.subject = value;
    } else if (key == KEY_IMAGE) {
        t->image = true;
    } else if (key == KEY_YES) {
        t->replace = true;
    } else if (key == KEY_PURGE) {
        t->purge = true;
    } else if (key == KEY_SNAPSHOT) {
        t->snapshot = command_number(value, 9);
        if (t->snapshot == 0) {
            command_usage("invalid snapshot number '%.40s': see `flyrpc volume list`", value);
        }
    } else if (!fly_size_parse(value, &t->size_bytes) || t->size_bytes < WORKLOAD_DISK_MIN ||
               t->size_bytes > WORKLOAD_DISK_MAX) {
        command_usage("--size: '%.40s' is not a size from 10MB to 10TB", value);
    }
}

static void on_progress(void *user, uint64_t done_bytes, uint64_t estimate_bytes)
{
    struct job *job = user;
    const char *what = job->wish.may_be_new ? "importing the volume" : "exporting the volume";
    const uint64_t total = job->wish.may_be_new ? job->file_bytes : estimate_bytes;

    job->done_bytes = done_bytes;
    if (done_bytes < total) {
        progress_transfer(what, done_bytes, total);
    } else {
        progress_stream(what, done_bytes);
    }
}

static void begin(struct job *job, struct command_spec spec, int argc, char **argv)
{
    struct command *command = &job->command;

    spec.args_doc = "NAME [FILE]";
    spec.words_min = 1;
    spec.words_max = 2;
    spec.take = take;
    spec.user = job;
    job->wish.machine = job->wish.subject = "";
    command_begin(command, &spec, argc, argv);
    if (!volume_name_ok(command->words[0]) && strlen(command->words[0]) < VOLUME_NAME_SIZE) {
        command_usage("invalid volume name '%.63s': use letters, digits, _, . and -",
                      command->words[0]);
    }
    volume_name_from(command->words[0], job->name);
    job->wish.name = job->transfer.name = job->name;
    job->transfer.subject = job->wish.subject;
    job->transfer.progress = on_progress;
    job->transfer.user = job;
    if (command->word_count > 1 && strcmp(command->words[1], "-") != 0) {
        job->file = command->words[1];
    }
}

static int locate(struct job *job)
{
    int code = EXIT_DONE;

    code = volume_find(&job->command, &job->wish, &job->host);
    job->transfer.slice = job->host.slice;
    return code;
}

static int run(struct job *job)
{
    struct failure failure = {0};
    const enum fly_status status = (job->wish.may_be_new ? volume_import : volume_export)(
        &job->command.session, &job->transfer, &failure);

    progress_end();
    const int code = status == FLY_OK ? EXIT_DONE : command_fail(&job->command, &failure);
    failure_fini(&failure);
    return code;
}

static void put_result(const struct job *job, const char *did)
{
    char size[PROGRESS_SIZE_TEXT];

    if (job->command.json) {
        command_put_json(json_pack("{s:o, s:o, s:I}", "name", shape_text(job->name), "machine",
                                   shape_text(job->host.machine), "bytes",
                                   (json_int_t)job->done_bytes));
    } else {
        progress_size_text(job->done_bytes, size);
        (void)printf("%-9s  volume %s on %s, %s\n", did, job->name, job->host.machine, size);
    }
}

static int fail_file(const struct job *job, const char *path)
{
    command_say(&job->command, "%.200s: %s", path, strerror(errno));
    return EXIT_ERROR;
}

/* --- export --- */

/* A regular file appears only when it is complete, so a failure spares an earlier export. */
static int export_to_file(struct job *job)
{
    char partial[PATH_MAX];
    struct stat info;
    const bool special = stat(job->file, &info) == 0 && !S_ISREG(info.st_mode);

    (void)snprintf(partial, sizeof partial, "%s.partial-XXXXXX", job->file);
    const int fd = special ? open(job->file, O_WRONLY | O_CLOEXEC) : mkostemp(partial, O_CLOEXEC);
    if (fd < 0) {
        return fail_file(job, job->file);
    }
    job->transfer.fd = fd;
    int code = run(job);
    if (code == EXIT_DONE && !special && (fsync(fd) != 0 || rename(partial, job->file) != 0)) {
        code = fail_file(job, job->file);
    }
    (void)close(fd);
    if (code == EXIT_DONE) {
        put_result(job, "exported");
    } else if (!special) {
        (void)unlink(partial);
    }
    return code;
}

int command_volume_export(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"snapshot", KEY_SNAPSHOT, "NUMBER", 0, "Export this snapshot, not the present state", 0},
        {"image", KEY_IMAGE, NULL, 0, "Write the disk image instead of a tar archive", 0},
        {"machine", KEY_MACHINE, "NAME", 0,
         "Host of the volume, if the name exists on several hosts", 0},
        {"subject", KEY_SUBJECT, "NAME", 0, "Owner of the volume (needs scope admin)", 0},
        {0},
    };
    struct job job = {.transfer.fd = STDOUT_FILENO};

    begin(&job,
          (struct command_spec){
              .name = "flyrpc volume export",
              .doc = "Writes a volume's files as a tar archive, to FILE or to stdout.\v"
                     "The archive shows the volume at one moment. Its VMs keep running, and their "
                     "writes pause as for a snapshot. Needs a token with scope run.",
              .options = options},
          argc, argv);
    if (job.file == NULL && (job.command.json || isatty(STDOUT_FILENO))) {
        command_usage(job.command.json ? "--json needs a FILE, because both would use stdout"
                                       : "give a FILE, or redirect stdout");
    }
    int code = locate(&job);
    if (code == EXIT_DONE) {
        /* the host should hear that the export is over */
        (void)sigaction(SIGPIPE, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
        code = job.file != NULL ? export_to_file(&job) : run(&job);
        if (code != EXIT_DONE && code != EXIT_INTERRUPTED && job.transfer.snapshot != 0) {
            (void)stranded_look(&job.command, job.wish.subject, job.name);
        }
    }
    return command_end(&job.command, code);
}

/* --- import --- */

static bool confirm_replace(struct job *job)
{
    char size[PROGRESS_SIZE_TEXT];
    char answer[16] = "";

    progress_size_text(job->host.used_bytes, size);
    if (job->file == NULL || job->command.json || !isatty(STDIN_FILENO)) {
        command_say(&job->command,
                    "volume '%s' already exists on %.63s and holds %s, which an import replaces "
                    "entirely",
                    job->name, job->host.machine, size);
        command_say(&job->command,
                    "hint: `flyrpc cp` adds single files; to replace all files, add --yes");
        return false;
    }
    (void)fprintf(stderr, "Volume '%s' holds %s. Replace all of it? [y/N] ", job->name, size);
    return fgets(answer, sizeof answer, stdin) != NULL &&
           (strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0);
}

static int import_from(struct job *job)
{
    struct stat info;

    if (job->transfer.fd < 0 || fstat(job->transfer.fd, &info) != 0) {
        return fail_file(job, job->file != NULL ? job->file : "stdin");
    }
    if (S_ISDIR(info.st_mode)) {
        command_say(&job->command,
                    "the input is a directory: use `tar -C DIRECTORY --xattrs -c . | flyrpc volume "
                    "import %s`",
                    job->name);
        return EXIT_ERROR;
    }
    job->file_bytes = S_ISREG(info.st_mode) ? (uint64_t)info.st_size : 0;
    int code = EXIT_DONE;
    if (!job->transfer.purge || command_requires(&job->command, CHANGE_PURGING_RESTORES, &code)) {
        code = locate(job);
    }
    if (code == EXIT_DONE && job->host.exists && !job->transfer.replace) {
        job->transfer.replace = confirm_replace(job);
        code = job->transfer.replace ? EXIT_DONE : EXIT_ERROR;
    }
    struct deletion replaced = {.purge = job->transfer.purge,
                                .has_data = code == EXIT_DONE && job->host.exists,
                                .kind = FLY__V1__TRASH_KIND__TRASH_KIND_SNAPSHOT,
                                .what = DELETION_REPLACED};
    if (replaced.has_data) {
        (void)fly_copy_string(replaced.owner, sizeof replaced.owner, job->wish.subject);
        deletion_begin(&job->command, &replaced, job->name);
    }
    code = code == EXIT_DONE ? run(job) : code;
    if (code == EXIT_DONE) {
        deletion_report_volume(&job->command, &replaced, job->name);
        database_secrets_warn_of_import(&job->command, job->wish.subject, job->name);
        put_result(job, "imported");
    }
    return code;
}

int command_volume_import(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"size", KEY_SIZE, "SIZE", 0,
         "Fixed size (default: a replaced volume keeps its size, and a new one is thin)", 0},
        {"yes", KEY_YES, NULL, 0, "Replace an existing volume without asking", 0},
        {"purge", KEY_PURGE, NULL, 0, "Keep none of the replaced data in the trash", 0},
        {"image", KEY_IMAGE, NULL, 0, "Read the output of export --image (needs scope admin)", 0},
        {"machine", KEY_MACHINE, "NAME", 0, "Host of the volume", 0},
        {"subject", KEY_SUBJECT, "NAME", 0, "Owner of the volume (needs scope admin)", 0},
        {0},
    };
    struct job job = {.wish.may_be_new = true};

    begin(&job,
          (struct command_spec){
              .name = "flyrpc volume import",
              .doc = "Creates or replaces a volume from a tar archive, in FILE or on stdin.\v"
                     "The archive may be compressed. An import that fails or is interrupted "
                     "changes nothing, and replaced data goes to the trash. No VM of the volume "
                     "may be running. Needs a token with "
                     "scope run.",
              .options = options},
          argc, argv);
    if (job.file == NULL && isatty(STDIN_FILENO)) {
        command_usage("give a FILE, or redirect stdin");
    }
    if (job.transfer.image && job.transfer.size_bytes != 0) {
        command_usage("an image has its own size: omit --size, and use `flyrpc volume grow` later");
    }
    job.transfer.fd = job.file != NULL ? open(job.file, O_RDONLY | O_CLOEXEC) : STDIN_FILENO;
    const int code = import_from(&job);
    if (job.file != NULL && job.transfer.fd >= 0) {
        (void)close(job.transfer.fd);
    }
    return command_end(&job.command, code);
}
