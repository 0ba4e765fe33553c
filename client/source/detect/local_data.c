#include "client/source/detect/local_data.h"

#include <stdio.h>
#include <string.h>

#include "client/source/detect/detect.h"
#include "client/source/detect/sources.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/start_script.h"

#define SOURCE_ENDINGS ".js .mjs .cjs .ts .py .php .rb .go .rs .java .kt"
#define OPENS_SQLITE                                                                               \
    "sqlite:///|aiosqlite|backends.sqlite3|sqlite3.connect(|SqliteDatabase(|bun:sqlite|"           \
    "node:sqlite|better-sqlite3|require('sqlite3')|require(\"sqlite3\")|from 'sqlite3'|"           \
    "from \"sqlite3\"|SQLite3::Database|new SQLite3(|'sqlite:|\"sqlite:|/go-sqlite3\"|"            \
    "modernc.org/sqlite|/driver/sqlite\"|rusqlite::|SqlitePool|jdbc:sqlite:"
#define WRITES_FILES                                                                               \
    "writeFile|appendFile|createWriteStream(|Bun.write(|Deno.writeTextFile|Deno.openKv()|"         \
    "multer(|json.dump(|pickle.dump(|.write_text(|.write_bytes(|file_put_contents(|"               \
    "move_uploaded_file(|File.write(|os.WriteFile(|os.Create(|fs::write(|File::create(|"           \
    "Files.write|FileOutputStream("

/* The first file with each sign; "": there is none. */
struct signs {
    char sqlite[APP_WORD_SIZE];
    char writes[APP_WORD_SIZE];
};

static void look_for_signs(void *user, const char *path, const char *text)
{
    struct signs *s = user;

    if (text != NULL && s->sqlite[0] == '\0' && sources_contain(text, OPENS_SQLITE)) {
        (void)fly_copy_string(s->sqlite, sizeof s->sqlite, path);
    }
    if (text != NULL && s->writes[0] == '\0' && sources_contain(text, WRITES_FILES)) {
        (void)fly_copy_string(s->writes, sizeof s->writes, path);
    }
}

/* A directory of this name may also have files that the app only reads, but git tracks those. */
static bool holds_data(const char *folder, const char *name)
{
    return sources_git_ignores(folder, name) || sources_git_ignores_contents(folder, name) ||
           sources_has_placeholder(folder, name);
}

static size_t count_volumes_at(const struct local_data *given, const char *path)
{
    size_t count = 0;

    for (size_t i = 0; i < given->volume_count; i++) {
        count += start_script_path_is(given->volumes[i], path) ||
                 start_script_path_below(given->volumes[i], path);
    }
    return count;
}

static bool note_directories(struct app *app, const char *folder, const struct local_data *given)
{
    static const char *const names[] = {"data", "storage", "uploads", "media", "conf"};
    const size_t count = FLY_ARRAY_COUNT(names) - (app->language != APP_PHP);
    const bool own_image = app_has_dockerfile(app) && !app->generated;
    char list[APP_WORD_SIZE] = "";
    char options[APP_TEXT_SIZE] = "";
    char text[APP_WORD_SIZE];

    for (size_t i = 0; i < count; i++) {
        (void)snprintf(text, sizeof text, "/app/%s", names[i]);
        if (count_volumes_at(given, text) == 0 && holds_data(folder, names[i])) {
            (void)snprintf(text, sizeof text, "%s%s/", list[0] != '\0' ? " and " : "", names[i]);
            (void)fly_append_string(list, sizeof list, text);
            (void)snprintf(text, sizeof text, " --volume %s-%s:/%s/%s", given->name, names[i],
                           own_image ? "PATH" : "app", names[i]);
            (void)fly_append_string(options, sizeof options, text);
        }
    }
    if (list[0] != '\0') {
        (void)json_array_append_new(
            app->notes, json_sprintf("warning: each release loses what the app has written to %s; "
                                     "to keep it, deploy with%s",
                                     list, options));
    }
    return list[0] != '\0';
}

void local_data_note(struct app *app, const char *folder, const struct local_data *given)
{
    const bool own_image = app_has_dockerfile(app) && !app->generated;
    struct signs signs = {"", ""};

    /* With a volume elsewhere, the app's settings probably lead there. */
    if (app->kind == APP_SITE || app->kind == APP_IMAGE ||
        (given->volume_count > 0 && (own_image || count_volumes_at(given, "/app") == 0)) ||
        (own_image && detect_contains(folder, app->build, "\nVOLUME")) ||
        note_directories(app, folder, given) || given->volume_count > 0) {
        return;
    }
    sources_walk(folder, SOURCE_ENDINGS, look_for_signs, &signs);
    if (detect_contains(folder, "config/database.yml", "adapter: sqlite3")) {
        (void)fly_copy_string(signs.sqlite, sizeof signs.sqlite, "config/database.yml");
    }
    if (signs.sqlite[0] != '\0' && !given->has_database_url) {
        (void)json_array_append_new(
            app->notes,
            json_sprintf("warning: %s uses SQLite, and each release loses the database; to keep "
                         "it, deploy with --volume %s-data:/data and put the database there",
                         signs.sqlite, given->name));
    } else if (signs.writes[0] != '\0' && given->first) {
        (void)json_array_append_new(
            app->notes, json_sprintf("%s writes files, and each release loses them; to keep a "
                                     "directory, deploy with --volume NAME:/%s",
                                     signs.writes, own_image ? "PATH" : "app/DIRECTORY"));
    }
}
