# The life of one virtual machine, in Proxmox's order of calls.

use 5.036;

use Nodes qw(content fails on open_disk plugin scratch shell silent_cluster store tainted_text);
use Scalar::Util qw(tainted);
use Test::More;

my $scfg = { 'ashlar-prefix' => 'pve-guest.' };
my @storage = ('pool', $scfg);
my @reversed = reverse @storage;
my $path = sub ($disk) { scalar plugin->path($scfg, $disk, 'pool') };

on 'a';
for my $host (11, 16, 17, 18) {
    local *PVE::Storage::APIVER = sub { $host };
    is plugin->api, $host > 17 ? 17 : $host, "the version for a host with API $host";
}
is_deeply \@PVE::Storage::Plugin::SHARED_STORAGE, ['ashlar'], 'the storage is always shared';
is_deeply [plugin->parse_volname('base-1-disk-0/vm-2-disk-1')], ['images', 'vm-2-disk-1', 2, 'base-1-disk-0', 1, 0, 'raw'],
    'the parts of the name of a linked clone';
fails sub { plugin->parse_volname($_) }, qr/not a name/, "$_ is no name"
    for '../vm-1-disk-0', 'vm-1-disk-0@s', 'vm-1-a/vm-2-b', 'vm-1-a b', '--force';
fails sub { plugin->alloc_image(@storage, 100, 'qcow2', undef, 4) }, qr/only raw/, 'qcow2 is refused';
fails sub { plugin->alloc_image(@storage, 100, 'raw', 'vm-1000-disk-0', 4) }, qr/guest 100/, 'so is a foreign name';

plugin->activate_storage(@storage);
{
    local $PVE::Storage::Custom::AshlarPlugin::STATUS_SECONDS = 300;
    my ($total, $free, $used, $active) = plugin->status(@storage);
    ok $active && $free > 0 && $total == $free + $used, 'the status has the capacity';
}
@PVE::Tools::CALLS = ();
fails sub { plugin->status('away', silent_cluster) }, qr/'away' is unavailable/, "status $_ in an outage" for 1, 2;
is_deeply [map { $_->{timeout} } @PVE::Tools::CALLS], [4], 'only the first waits, for at most 4 s';

my $disk = plugin->alloc_image(@storage, tainted_text(100), 'raw', undef, 8192);
is $disk, 'vm-100-disk-0', 'a new disk gets the first free name';
plugin->activate_volume(@storage, tainted_text($disk));
my $source = $path->($disk);
my $guest = open_disk($source);
store $source, 'installed';
plugin->volume_snapshot(@reversed, $disk, tainted_text('clean'));
store $source, 'running';

on 'b';
plugin->activate_volume(@storage, $disk);
is content($path->($disk)), 'running', 'the target of a migration reads what the source wrote';
store $path->($disk), 'migrated';
fails sub { store $source, 'stale' }, qr/Failed/, 'its first write fences the source';
on 'a';
undef $guest;
plugin->deactivate_volume(@storage, $disk);
ok !-l $source, 'deactivation removes the link';

on 'b';
plugin->volume_snapshot_rollback(@reversed, $disk, 'clean');
my $template = plugin->create_base(@storage, $disk);
my $clone = plugin->clone_image(@reversed, $template, 101);
is $clone, 'base-100-disk-0/vm-101-disk-0', 'a linked clone names its template';
plugin->activate_volume(@storage, $clone);
is content($path->($clone)), 'installed', 'and has its content, after the rollback';
my $images = plugin->list_images(@storage);
is_deeply [map { "$_->{volid} $_->{vmid} $_->{size}" } @$images], ["pool:$template 100 8388608", "pool:$clone 101 8388608"],
    'the list has the same names';
ok !(grep { tainted($_) } map { values %$_ } @$images), 'and is untainted';

plugin->free_image(@storage, $_) for $clone, $template;
is_deeply plugin->list_images(@storage), [], 'freeing removes active disks, and those with snapshots';

subtest "storages with the same prefix leave each other's disks alone" => sub {
    on 'a';
    my $shared = { 'ashlar-prefix' => 'pve-shared.' };
    my $volids = sub ($storeid) { [map { $_->{volid} } plugin->list_images($storeid, $shared)->@*] };
    my $own = plugin->alloc_image('one', $shared, 900, 'raw', undef, 1024);
    is plugin->alloc_image('two', $shared, 900, 'raw', undef, 1024), 'vm-900-disk-1', 'a name is given out once';
    is_deeply $volids->('two'), ['two:vm-900-disk-1'], 'each lists its own disks';
    fails sub { plugin->free_image('two', $shared, $own) }, qr/managed by/, 'and removes no other';
    {
        mkdir scratch . '/elsewhere';
        local $PVE::Storage::Custom::AshlarPlugin::NODES_DIRECTORY = scratch . '/elsewhere/nodes';
        fails sub { plugin->free_image('one', $shared, $own) }, qr/managed by/, 'nor does another Proxmox cluster';
    }
    shell "ashlar volume unassign pve-shared.$own";
    my $configs = scratch . '/nodes/a/qemu-server';
    shell "mkdir -p '$configs'; printf 'scsi0: one:$own,size=1M\nunused0: two:$own\n' >'$configs/900.conf'";
    fails sub { plugin->free_image('two', $shared, $own) }, qr/has no manager/, 'nor one of an earlier release';
    plugin->volume_snapshot($shared, 'two', $own, 'adopted');
    is_deeply $volids->('one'), [], 'a disk without a manager belongs to the first storage that uses it';
    shell "ashlar volume unassign pve-shared.$own";
    plugin->free_image('one', $shared, $own);    # the guest has it attached from this storage
    plugin->free_image('two', $shared, 'vm-900-disk-1');
    is shell('ashlar volume list --removed --json | jq length'), "0\n", 'the space is freed at once';
};

done_testing;
