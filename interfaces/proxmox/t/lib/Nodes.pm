package Nodes;

# Imitates the nodes a and b, and their guests. The first argument of a test is a directory with the programs a/ashlar
# and b/ashlar, which reach one cluster and keep their mappings apart. ProxmoxTest provides it.

use 5.036;

use Exporter qw(import);
use Fcntl qw(O_DIRECT O_RDWR);
use IO::Socket::INET ();
use PVE::Storage::Custom::AshlarPlugin;
use Test::More;

our @EXPORT_OK = qw(content fails on open_disk plugin scratch shell silent_cluster store tainted_text);

my ($SCRATCH) = $ARGV[0] =~ /\A(.+)\z/;
$PVE::Storage::Custom::AshlarPlugin::NODES_DIRECTORY = "$SCRATCH/nodes";
delete @ENV{qw(BASH_ENV CDPATH ENV IFS)};
$PVE::Storage::Custom::Ashlar::Command::DEFAULT_SECONDS = 300;    # the test machine may be busy

sub plugin () { return 'PVE::Storage::Custom::AshlarPlugin' }

sub scratch () { return $SCRATCH }

sub tainted_text ($text) { return $text . substr $ARGV[0], 0, 0 }

# Later calls of the plugin run on this node.
sub on ($node) {
    $ENV{PATH} = "$SCRATCH/$node:/usr/sbin:/usr/bin:/sbin:/bin";    ## no critic (RequireLocalizedPunctuationVars)
    $PVE::Storage::Custom::AshlarPlugin::RUN_DIRECTORY = "$SCRATCH/$node/run";
    return;
}

# Returns the output of a script that must succeed.
sub shell ($script) {
    open my $pipe, q{-|}, 'bash', '-euo', 'pipefail', '-c', $script or die "Cannot run bash: $!\n";
    my $output = do { local $/ = undef; <$pipe> };
    close $pipe or die "Failed: $script\n";
    return $output;
}

# Holds a device open as a running guest does, until the result is dropped.
sub open_disk ($path) {
    sysopen my $device, $path, O_RDWR | O_DIRECT or die "Cannot open $path: $!\n";
    return $device;
}

# Writes a text to the first block of a device.
sub store ($path, $text) {
    shell("printf %s '$text' | dd of='$path' bs=4k oflag=direct conv=sync,nocreat,fsync status=none");
    return;
}

sub content ($path) { return shell("dd if='$path' bs=4k count=1 iflag=direct status=none") =~ s/\0+\z//r }

sub fails ($action, $pattern, $description) {
    return like(eval { $action->(); 'no error' } // $@, $pattern, $description);
}

# The settings of a storage whose master accepts connections and never answers.
sub silent_cluster () {
    state $socket = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 100);
    return { 'ashlar-cluster' => '127.0.0.1:' . $socket->sockport };
}

1;
