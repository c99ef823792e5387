package PVE::Storage::Custom::Ashlar::Command;

# Runs the ashlar program with the settings of one storage. Its output is tainted.

use 5.036;

use Exporter qw(import);
use JSON ();
use PVE::Tools ();

our @EXPORT_OK = qw(attempt decode run);

# The limit of calls that must end soon, because Proxmox aborts whatever holds the lock of a storage for 60 s.
our $DEFAULT_SECONDS = 50;

# Returns the exit code, the output and, after a failure, its `reason` and `message`.
#
#   seconds        the time limit, after which it kills the process and dies
#   unlimited      no time limit, for work that grows with the data; the program fails by itself if it stalls
#   input, output  file handles that replace the standard streams
sub attempt ($scfg, $arguments, %options) {
    my $seconds = $options{unlimited} ? 0 : $options{seconds} // $DEFAULT_SECONDS;
    my @command = ('ashlar', @$arguments, '--json');
    for my $setting (qw(cluster credentials)) {
        my $value = $scfg->{"ashlar-$setting"};
        push @command, "--$setting=$value" if defined $value;
    }
    # The program's own limit comes first, because its error has a reason and a remedy.
    push @command, '--timeout=' . ($seconds - 1) . 's' if $seconds > 1;

    my ($output, @errors) = (q{});
    my $code = PVE::Tools::run_command(
        \@command,
        noerr => 1,
        errfunc => sub ($line) { push @errors, $line },
        $seconds ? (timeout => $seconds) : (),
        $options{input} ? (input => '<&' . fileno $options{input}) : (),
        $options{output}
        ? (output => '>&' . fileno $options{output})
        : (outfunc => sub ($line) { $output .= "$line\n" }),
    );
    return { code => 0, output => $output } if $code == 0;

    my ($report) = grep { ref eq 'HASH' } map { decode($_) } @errors;
    my $message = $report->{message} // "ashlar @$arguments failed: " . (join(q{ }, @errors) || "exit code $code");
    utf8::encode($message) if $report->{message};
    return { code => $code, output => $output, reason => $report->{reason} // 'other', message => $message };
}

# Like attempt, but returns the decoded output, and dies of any failure whose reason is not `tolerate`.
sub run ($scfg, $arguments, %options) {
    my $result = attempt($scfg, $arguments, %options);
    die "$result->{message}\n" if $result->{code} && $result->{reason} ne ($options{tolerate} // q{});
    return decode($result->{output});
}

# Returns undef unless the text is JSON.
sub decode ($text) {
    my $value = eval { JSON::decode_json($text) };
    return $value;
}

1;
