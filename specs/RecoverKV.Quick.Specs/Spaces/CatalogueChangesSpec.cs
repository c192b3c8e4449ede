using System.Text;
using RecoverKV.Actors.Configuration;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Specs.Spaces;

/// <summary>A node of a large pool appends the changes of the catalogue to its file.</summary>
public sealed class CatalogueChangesSpec : IDisposable
{
    private static readonly Guid Cluster = Guid.NewGuid();

    private readonly TemporaryFolder _folder = new();
    private LocalCatalogue _local;

    public CatalogueChangesSpec() => _local = Load();

    private string Path => _folder.File("spaces", CatalogueFile.Name);

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(LocalCatalogue.RewrittenRecords - 1, 2)]
    [InlineData(LocalCatalogue.RewrittenRecords + 1, 4)]
    public async Task Only_a_large_catalogue_is_appended_to_until_it_is_compacted(int spaces, int lines)
    {
        await AddAsync(spaces, 1, 1);
        Assert.Equal((lines, Dump(_local.Current)), (File.ReadAllLines(Path).Length, Dump(Load().Current)));

        await _local.CompactAsync();
        Assert.Equal((2, Dump(_local.Current)), (File.ReadAllLines(Path).Length, Dump(Load().Current)));
    }

    [Fact]
    public async Task The_changes_that_a_killed_node_has_left_are_compacted_too()
    {
        await AddAsync(100, 1, 1);
        await Load().CompactAsync();

        Assert.Equal((2, 102), (File.ReadAllLines(Path).Length, Load().Current.Spaces.Count));
    }

    [Fact]
    public async Task An_interrupted_change_is_left_out_and_does_not_spoil_the_next()
    {
        await AddAsync(100, 1);
        var (before, length) = (Dump(_local.Current), File.ReadAllBytes(Path).Length);
        await AddAsync(1);
        var whole = File.ReadAllBytes(Path);
        for (var end = length; end < whole.Length; end += 7)
        {
            File.WriteAllBytes(Path, whole[..end]);
            Assert.Equal(before, Dump(Load().Current));
            File.WriteAllBytes(Path, [.. whole[..end], .. new byte[whole.Length - end - 1], (byte)'\n']);
            Assert.Equal(whole[end] == '\n' ? Dump(_local.Current) : before, Dump(Load().Current));
        }

        File.WriteAllBytes(Path, whole[..^20]);
        _local = Load();
        await AddAsync(1, 1);
        Assert.Equal(Dump(_local.Current), Dump(Load().Current));
    }

    [Fact]
    public async Task Damage_before_the_last_change_is_reported()
    {
        await AddAsync(100, 1, 1);
        File.WriteAllText(Path, File.ReadAllText(Path).Replace("\"s100\"", "\"s999\"", StringComparison.Ordinal));

        Assert.Contains("damaged", Assert.Throws<IOException>(() => CatalogueFile.Read(Path)).Message);
    }

    [Fact]
    public async Task A_change_that_could_not_be_appended_is_stored_with_the_next()
    {
        await AddAsync(100, 1);
        File.Delete(Path);
        await AddAsync(1, 1);

        Assert.Equal(103, Load().Current.Spaces.Count);
    }

    [Fact]
    public async Task A_quarantined_catalogue_keeps_its_changes()
    {
        await AddAsync(100, 1, 1);
        await _local.ReplaceAsync(Catalogue.Empty, Guid.NewGuid());
        await _local.CompactAsync();

        Assert.Equal(2, File.ReadAllLines(Assert.Single(Directory.GetFiles(_folder.File("spaces")))).Length);
        Assert.Equal(102, Assert.Single(Load().Former).Spaces.Count);
    }

    [Fact]
    public void Changes_one_by_one_give_each_name_to_the_latest_space_that_is_not_deleted()
    {
        var (random, catalogue) = (new Random(1), Catalogue.Empty);
        for (var i = 0; i < 2000; i++)
        {
            var id = random.Next(12);
            var space = Space($"s{id % 3}") with { Id = new Guid(id, 0, 0, new byte[8]) };
            catalogue = catalogue.With(catalogue.Next(Cluster, [random.Next(2) == 0 ? space : space.Delete()]));

            var expected = catalogue.ById.Values.Where(one => one.Phase != SpacePhase.Deleted)
                .GroupBy(one => one.Name, (_, all) => all.MaxBy(one => one.Version)!).OrderBy(one => one.Name);
            Assert.Equal(expected, catalogue.Spaces.Values);
        }
    }

    private static SpaceRecord Space(string name) => new(Guid.NewGuid(), name, SpacePhase.Open, 1 << 24, ["a"]);

    private static string Dump(Catalogue catalogue) => Encoding.UTF8.GetString(NodeJson.Encode(catalogue.After(0)));

    private LocalCatalogue Load()
    {
        var settings = NodeSettings.FromText("""recoverkv { node = a, members = ["a@127.0.0.1:1"], data = data }""");
        var local = new LocalCatalogue(settings with { Data = _folder.Path }, _ => { });
        local.Load(Cluster);
        return local;
    }

    // One change for each count.
    private async Task AddAsync(params int[] counts)
    {
        foreach (var count in counts)
        {
            var spaces = Enumerable.Range(_local.Current.ById.Count, count).Select(i => Space($"s{i}"));
            await _local.MergeAsync(_local.Current.Next(Cluster, spaces), Cluster);
        }
    }
}
