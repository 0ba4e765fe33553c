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

/* Whether the line that begins at `line` has each of the words. */
static bool has_features(const char *line, const char *words)
{
    char padded[4096];
    char word[32];

    (void)snprintf(padded, sizeof padded, "%.*s ", (int)strcspn(line, "\n"), line);
    while (*words != '\0') {
        const size_t size = strcspn(words, " ");
        (void)snprintf(word, sizeof word, " %.*s ", (int)size, words);
        if (strstr(padded, word) == NULL) {
            return false;
        }
        words += size + (words[size] == ' ');
    }
    return true;
}

/* Each level needs the features of the lower ones too. The last two levels of arm64 each stand for
 * several that this table does not tell apart. */
static const char *find_variant(const char *arch, const char *cpuinfo)
{
    static const struct {
        const char *arch;
        const char *variant;
        const char *features;
    } levels[] = {
        {"amd64", "v1", "sse2"},
        {"amd64", "v2", "cx16 lahf_lm popcnt pni sse4_1 sse4_2 ssse3"},
        {"amd64", "v3", "avx avx2 bmi1 bmi2 f16c fma abm movbe xsave"},
        {"amd64", "v4", "avx512f avx512bw avx512cd avx512dq avx512vl"},
        {"arm64", "v8.0", "asimd"},
        {"arm64", "v8.1", "atomics asimdrdm crc32"},
        {"arm64", "v8.2", "dcpop"},
        {"arm64", "v8.3", "jscvt fcma lrcpc"},
        {"arm64", "v8.4", "ilrcpc flagm"},
        {"arm64", "v8.9", "frint"},
        {"arm64", "v9.9", "sve2"},
    };
    const char *line = strstr(cpuinfo, strcmp(arch, "amd64") == 0 ? "\nflags" : "\nFeatures");
    const char *variant = "";
    bool runs = line != NULL && strchr(line + 1, '\n') != NULL;

    for (size_t i = 0; runs && i < FLY_ARRAY_COUNT(levels); i++) {
        if (strcmp(levels[i].arch, arch) == 0) {
            runs = has_features(line + 1, levels[i].features);
            variant = runs ? levels[i].variant : variant;
        }
    }
    return variant;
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
    (void)fly_copy_string(out->variant, sizeof out->variant, find_variant(out->arch, text));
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
