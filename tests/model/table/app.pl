# app.pl - the app of every column. It stores each word as a file, and as a row at $DATABASE_URL.
#
#   serve         answers GET /show and GET /store/WORD/PLACE with the output of those actions
#   show          prints NAME=VALUE lines
#   store WORD file|row      "row" stores no file
my ($directory) = $0 =~ m{(.*/)};

sub slurp {
    open(my $file, '<', $_[0]) or return '';
    local $/;
    return scalar <$file>;
}

my $version = slurp("${directory}version");
my $files = slurp("${directory}files");    # the directory of the words

sub sql {
    $ENV{PGCONNECT_TIMEOUT} = 10;
    my $said = `@PSQL@ -XqAtw "\$DATABASE_URL" -c "$_[0]" 2>&1`;
    die "the database: $said\n" if $?;
    return split ' ', $said;
}

sub show {
    my @names;
    if (opendir(my $list, $files)) { @names = grep { /^word/ } readdir $list }
    my @words = map { slurp("$files/$_") } @names;
    my @rows = $ENV{DATABASE_URL} ? sql('select word from words') : ();
    return "version=$version\nfiles=@words\nrows=@rows\nCOLOR=$ENV{COLOR}\n";
}

sub store {
    my ($word, $place) = @_;
    sql("create table if not exists words (word text); insert into words values ('$word')") if $ENV{DATABASE_URL};
    return '' if $place ne 'file';
    open(my $file, '>', "$files/$word.jpg") or die "$files: $!\n";
    print $file $word;
    close $file or die "$files: $!\n";
    return '';
}

sub answer {
    return store($1, $2) if $_[0] =~ m{^GET /store/(\w+)/(\w+)};
    return $_[0] =~ m{^GET /show} ? show() : '';
}

sub serve {
    exit 1 if $version eq 'broken';
    $SIG{TERM} = sub { exit };
    $SIG{PIPE} = 'IGNORE';
    my ($inet, $stream, $sol_socket, $reuse_address) = (2, 1, 1, 2);
    socket(my $server, $inet, $stream, 0) or die $!;
    setsockopt($server, $sol_socket, $reuse_address, 1);
    bind($server, pack('S n N x8', $inet, $ENV{PORT} || 8080, 0)) && listen($server, 16) or die $!;
    while (1) {
        accept(my $client, $server) or next;
        sysread($client, my $request, 4096) or next;
        my $body = eval { answer($request) };
        # A 5xx status would make the app degraded for a while.
        syswrite($client, "HTTP/1.0 200 OK\r\n\r\n" . ($@ ? 'error=' . $@ =~ s/\n/ /gr : $body));
    }
}

my %actions = (serve => \&serve, show => \&show, store => \&store);
my $action = shift;
print $actions{$action}->(@ARGV);
