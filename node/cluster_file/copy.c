#include "node/cluster_file/copy.h"

#include "node/cluster_file/votes.h"
#include "node/statedir/record_file.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

#define COPY_NAME "cluster-file"
#define MARK_NAME "cluster-file-mark"

static const struct record_format copy_format = {COPY_NAME, "flylight-cluster-file-1\n",
                                                 "machines_file.damaged"};
static const struct record_format mark_format = {MARK_NAME, "flylight-cluster-file-mark-1\n",
                                                 "machines_file.damaged"};

struct loading {
    struct file_copy *copy;
    struct file_votes votes;
};

static bool has_rows_of(const struct file_copy *copy, const struct file_edition *e)
{
    return e->serial == 0 || file_content_find(copy->contents, &e->digest) != NULL;
}

static bool take_copy(void *user, struct fly_bytes payload)
{
    struct loading *l = user;
    Fly__V1__FileCopy *m = fly__v1__file_copy__unpack(NULL, payload.size, payload.data);
    const bool valid = m != NULL && file_votes_read(m->votes, &l->votes);

    for (size_t i = 0; valid && i < m->n_contents; i++) {
        struct file_content *content = file_content_unpack(m->contents[i]);
        if (content != NULL) {
            file_copy_add(l->copy, content);
        }
    }
    message_free(m);
    return valid && has_rows_of(l->copy, &l->votes.decided) &&
           has_rows_of(l->copy, &l->votes.proposal);
}

static void write_mark(struct file_copy *copy, const struct file_votes *votes)
{
    Fly__V1__FileEdition mark = FLY__V1__FILE_EDITION__INIT;

    file_votes_latest(votes, &mark.serial, &mark.version);
    if (mark.serial > copy->marked_serial) {
        copy->marked_serial = mark.serial;
        record_file_put_message(copy->mark, &mark_format, &mark.base, mark.serial);
    }
}

void file_copy_open(struct file_copy *copy, const struct folder *folder, uint32_t incarnation,
                    struct file_votes *votes)
{
    struct loading loading = {.copy = copy};

    *copy = (struct file_copy){.file = late_file_create(folder, COPY_NAME),
                               .mark = late_file_create(folder, MARK_NAME)};
    if (record_file_read(folder, &copy_format, take_copy, &loading)) {
        *votes = loading.votes;
        write_mark(copy, votes);
        return;
    }
    Fly__V1__FileEdition *mark =
        record_file_read_message(folder, &mark_format, &fly__v1__file_edition__descriptor);
    *votes = (struct file_votes){.incarnation = incarnation};
    if (mark != NULL) {
        votes->lost_serial = mark->serial;
        votes->lost_version = mark->version;
    } else if (folder_has(folder, COPY_NAME ".damaged") ||
               folder_has(folder, MARK_NAME ".damaged")) {
        votes->lost_version = 1;
    }
    if (votes->lost_version != 0) {
        fly_log_error("machines_file.lost",
                      F_STR("effect", "this peer keeps its machines until it has the rows again"));
    }
    message_free(mark);
}

void file_copy_close(struct file_copy *copy)
{
    const struct agreement nothing = {.peer_count = 0};

    late_file_destroy(copy->file);
    late_file_destroy(copy->mark);
    file_copy_prune(copy, &nothing);
}

void file_copy_add(struct file_copy *copy, struct file_content *content)
{
    if (file_content_find(copy->contents, &content->digest) != NULL) {
        file_content_free(content);
    } else {
        content->next = copy->contents;
        copy->contents = content;
    }
}

static bool is_needed(const struct agreement *a, const struct file_digest *digest)
{
    bool needed = a->wish.present && file_digest_equal(&a->wish.digest, digest);

    for (uint32_t i = 0; i < a->peer_count && !needed; i++) {
        const struct file_peer *p = a->peers[i];
        needed = p->answers && (file_digest_equal(&p->votes.decided.digest, digest) ||
                                file_digest_equal(&p->votes.proposal.digest, digest));
    }
    return needed;
}

void file_copy_prune(struct file_copy *copy, const struct agreement *a)
{
    for (struct file_content **link = &copy->contents; *link != NULL;) {
        struct file_content *content = *link;
        if (is_needed(a, &content->digest)) {
            link = &content->next;
        } else {
            *link = content->next;
            file_content_free(content);
        }
    }
}

void file_copy_write(struct file_copy *copy, const struct file_votes *votes)
{
    const struct file_content *decided = file_content_find(copy->contents, &votes->decided.digest);
    const struct file_content *proposed =
        file_content_find(copy->contents, &votes->proposal.digest);
    Fly__V1__FileCopy m = FLY__V1__FILE_COPY__INIT;
    ProtobufCBinaryData contents[2];
    struct pool pool = {0};

    FLY_CHECK(has_rows_of(copy, &votes->decided) && has_rows_of(copy, &votes->proposal));
    m.votes = file_votes_message(votes, &pool);
    m.contents = contents;
    if (decided != NULL) {
        contents[m.n_contents++] = decided->packed;
    }
    if (proposed != NULL && proposed != decided) {
        contents[m.n_contents++] = proposed->packed;
    }
    record_file_put_message(copy->file, &copy_format, &m.base, ++copy->writes);
    write_mark(copy, votes);
    pool_free(&pool);
}

bool file_copy_is_durable(const struct file_copy *copy)
{
    return late_file_durable(copy->file) >= copy->writes &&
           late_file_durable(copy->mark) >= copy->marked_serial;
}
