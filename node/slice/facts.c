#include "node/slice/facts.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/inventory/bring.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/base/host_features.h"
#include "proto/base/process.h"

/* With the PATH of programs in VMs, which see nothing of the host's but /usr. Java wants more
 * memory for its answer than a service may have, and has written it down. Every Debian has
 * Perl, so a client can tell a host without runtimes from one that has not answered yet. */
static const char ask_versions[] =
    "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\n"
    "for name in buildah node python3 ruby php java go perl npm pip3; do\n"
    "  path=$(readlink -f \"$(command -v $name)\")\n"
    "  case $name:$path in\n"
    "    java:/usr/*) version=$(grep -m 1 ^JAVA_VERSION= \"${path%/bin/java}/release\") ;;\n"
    "    go:/usr/*) version=$(timeout --foreground 5 go version) ;;\n"
    "    buildah:/usr/*) version=$(timeout --foreground 30 buildah --version) ;;\n"
    "    perl:/usr/* | npm:/usr/* | pip3:/usr/*) version= ;;\n"
    "    *:/usr/*) version=$(timeout --foreground 5 $name --version) ;;\n"
    "    *) continue ;;\n"
    "  esac\n"
    "  echo \"$name $version\" | head -n 1 | cut -c 1-100\n"
    "done\n";

/* A small file of the kernel as text; "" if it is not there. */
static void read_text(const char *path, char *out, size_t max)
{
    (void)fly_file_read_text(AT_FDCWD, path, FILE_FOLLOW, out, max);
}

static void read_processor(struct host_facts *out)
{
    char text[4096];
    struct utsname name;

    FLY_CHECK(uname(&name) == 0);
    (void)fly_copy_string(out->arch, sizeof out->arch,
                          strcmp(name.machine, "x86_64") == 0    ? "amd64"
                          : strcmp(name.machine, "aarch64") == 0 ? "arm64"
                                                                 : name.machine);
    read_text("/proc/cpuinfo", text, sizeof text);
    char *model = strstr(text, "model name");
    model = model != NULL ? strchr(model, ':') : NULL;
    if (model == NULL) { /* boards tell their own name instead: "Raspberry Pi 4 Model B Rev 1.4" */
        read_text("/proc/device-tree/model", text, sizeof text);
        model = text;
    }
    model += strspn(model, ": \t");
    model[strcspn(model, "\n")] = '\0';
    (void)fly_copy_string(out->model, sizeof out->model, model);
}

/* Its output is a pipe that holds all of it, so it ends whoever reads. */
static void begin_versions(struct facts *f)
{
    const char *const argv[] = {"nice", "sh", "-c", ask_versions, NULL};
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) != 0) {
        return;
    }
    const struct fly_process shell = {
        .argv = argv,
        .files = {FLY_FILE_NULL(O_RDWR), FLY_FILE_COPY(ends[1]), FLY_FILE_COPY(STDIN_FILENO)},
        .closes_others = true,
        .group = FLY_GROUP_OWN,
        .signals = FLY_SIGNALS_RESET};
    if (fly_process_start(&shell, &f->child) == 0) {
        f->output = ends[0];
        (void)fcntl(f->output, F_SETFL, O_NONBLOCK);
    } else {
        f->child = 0;
        (void)close(ends[0]);
    }
    (void)close(ends[1]);
}

static void end_versions(struct facts *f)
{
    (void)close(f->output);
    (void)kill(-f->child, SIGKILL); /* of what has ended by itself nothing is left */
    (void)waitpid(f->child, NULL, 0);
    f->child = 0;
}

static void look_at_versions(struct facts *f)
{
    ssize_t size = 1;

    while (size > 0 && f->size < sizeof f->text - 1) {
        size = read(f->output, f->text + f->size, sizeof f->text - 1 - f->size);
        f->size += size > 0 ? (size_t)size : 0;
    }
    if (size >= 0) { /* the end, or more than is wanted */
        f->text[f->size] = '\0';
        facts_take_versions(f->text, &f->fixed);
        end_versions(f);
    }
}

void facts_take_versions(const char *text, struct host_facts *out)
{
    out->runtime_count = 0;
    while (*text != '\0' && out->runtime_count < HOST_RUNTIMES_MAX) {
        struct host_runtime *to = &out->runtimes[out->runtime_count];
        size_t line = strcspn(text, "\n");
        size_t name = strcspn(text, " \n");
        size_t at = name + strcspn(text + name, "0123456789\n");
        size_t version = strspn(text + at, "0123456789.");
        if (strncmp(text, "buildah ", strlen("buildah ")) == 0) { /* it runs no app */
            (void)snprintf(out->buildah, sizeof out->buildah, "%.*s", (int)version, text + at);
        } else if (name > 0 && name < sizeof to->name && version < sizeof to->version) {
            (void)snprintf(to->name, sizeof to->name, "%.*s", (int)name, text);
            (void)snprintf(to->version, sizeof to->version, "%.*s", (int)version, text + at);
            out->runtime_count++;
        }
        text += line + (text[line] == '\n');
    }
}

void facts_open(struct facts *f)
{
    struct bring_size size = {.cores = 0};
    struct fly_error error;

    *f = (struct facts){.child = 0};
    read_processor(&f->fixed);
    (void)bring_measure("/proc", "/sys/fs/cgroup", &size, &error);
    f->fixed.cores = size.cores;
    f->fixed.memory_bytes = size.memory_bytes;
    begin_versions(f);
}

void facts_close(struct facts *f)
{
    if (f->child != 0) {
        end_versions(f);
    }
}

uint64_t facts_memory_free(const struct facts *f)
{
    char text[1024];

    read_text("/proc/meminfo", text, sizeof text);
    const char *free = strstr(text, "MemAvailable:");
    uint64_t bytes =
        free != NULL ? strtoull(free + strlen("MemAvailable:"), NULL, 10) * 1024 : UINT64_MAX;
    return bytes < f->fixed.memory_bytes ? bytes : f->fixed.memory_bytes;
}

void facts_read(struct facts *f, struct host_facts *out)
{
    char text[128];

    if (f->child != 0) {
        look_at_versions(f);
    }
    *out = f->fixed;
    out->memory_free_bytes = facts_memory_free(f);
    (void)fly_copy_string(out->firewall, sizeof out->firewall, host_firewall());
    read_text("/proc/loadavg", text, sizeof text);
    out->load = strtod(text, NULL);
    read_text("/proc/uptime", text, sizeof text);
    out->uptime_s = strtoull(text, NULL, 10);
}
