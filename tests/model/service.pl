# service.pl - the program of every app in the model test. It uses no module, so an image needs only perl itself.
#
#   serve               answers HTTP on port 8080 with "APP/$WHO"; exits 1 if CRASH is set, after 2 s if it is "late"
#                       After a request for /fault/KIND, the replica has that fault, also when it restarts:
#                       exit0, exit1, deaf (does not listen), hang (does not accept), loop (exits after 2 s),
#                       errors (answers 500)
#   dump                prints the variables, and the files below /m and /app/pages, as KIND NUL NAME NUL VALUE NUL
#   write PATH TEXT
#   delete PATH
#   probe NAME...       prints the answer of each app that this one reaches
my ($action, $path, $text) = @ARGV;

my $status = '200 OK';
my @fault_files = ('/data/fault.tmp', '/fault.tmp');    # the first that can be written

sub obey_fault {
    my ($server) = @_;
    for my $name (@fault_files) {
        open(my $file, '<', $name) or next;
        my $fault = <$file>;
        return $status = '500 Broken' if $fault eq 'errors';
        exit $1 if $fault =~ /^exit(\d)/;
        close $server if $fault eq 'deaf';
        $SIG{ALRM} = sub { exit 1 };
        $fault eq 'loop' ? alarm 2 : sleep;
    }
}

sub keep_fault {
    my ($fault) = @_;
    for my $name (@fault_files) {
        open(my $file, '>', $name) or next;
        return print $file $fault;
    }
}

sub serve {
    sleep 2 if $ENV{CRASH} eq 'late';
    exit 1 if $ENV{CRASH};
    $SIG{TERM} = sub { exit };
    $SIG{PIPE} = 'IGNORE';
    my ($inet, $stream, $sol_socket, $reuse_address) = (2, 1, 1, 2);
    socket(my $server, $inet, $stream, 0) or die $!;
    setsockopt($server, $sol_socket, $reuse_address, 1);
    bind($server, pack('S n N x8', $inet, 8080, 0)) && listen($server, 16) or die $!;
    obey_fault($server);
    while (1) {
        accept(my $client, $server) or next;
        sysread($client, my $request, 4096) or next;
        syswrite($client, "HTTP/1.0 $status\r\n\r\n$ENV{FLY_NAME}/$ENV{WHO}");
        close $client;
        obey_fault($server) if $request =~ m{^GET /fault/(\w+)} && keep_fault($1);
    }
}

sub dump_all {
    print "variable\0$_\0$ENV{$_}\0" for keys %ENV;
    my @paths = ('/m', '/app/pages', 'version');
    while (my $each = pop @paths) {
        if (opendir(my $directory, $each)) {
            push @paths, map { "$each/$_" } grep { !/^\.\.?$/ } readdir $directory;
        } elsif (open(my $file, '<', $each)) {
            local $/;
            print "file\0$each\0", scalar(<$file>), "\0";
        }
    }
}

sub write_file {
    mkdir substr($path, 0, pos($path) - 1) while $path =~ m{./}g;
    open(my $file, '>', $path) or die "$path: $!";
    print $file $text;
    close $file or die "$path: $!";
}

sub delete_file { unlink($path) or die "$path: $!" }

sub probe {
    $SIG{PIPE} = 'IGNORE';
    for my $name (@ARGV[1 .. $#ARGV]) {
        my $address = gethostbyname("$name.internal") or next;
        socket(my $peer, 2, 1, 0) or die $!;
        connect($peer, pack('S n a4 x8', 2, 8080, $address)) && syswrite($peer, "GET / HTTP/1.0\r\n\r\n") or next;
        local $/;
        print "$1\n" if <$peer> =~ /\r\n\r\n(.+)/;
    }
}

my %actions = (serve => \&serve, dump => \&dump_all, write => \&write_file, delete => \&delete_file, probe => \&probe);
$actions{$action}->();
