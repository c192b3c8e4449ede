using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Sources;
using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

/// <summary><c>diff</c> and <c>apply</c>.</summary>
public sealed class ApplySpec : IAsyncLifetime
{
    private readonly FakeCluster _cluster = new();
    private readonly TemporaryFolder _folder = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _folder.Dispose();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task A_diff_shows_what_an_apply_then_does_in_one_revision_and_only_once()
    {
        await ShellAsync("put app/color blue", "put app/size 10", "put app/old x", "put app2/a x", "put app x");
        await ShellAsync("put app/lock me --ttl 1h");
        var file = Save("s.json", """{ "color": "green", "size": 10, "mail": { "to": ["a", "b"] } }""");

        var diff = await RunAsync("diff", file, "--prune", "--show-values");
        var dry = await RunAsync("apply", file, "--prune", "--dry-run");
        var applied = await RunAsync("apply", file, "--prune");
        var again = await RunAsync("apply", file, "--prune", "--json");

        Assert.Equal(
            (1, "change app/color\n    - blue\n    + green\ncreate app/mail/to/0\n    + a\n"
                + "create app/mail/to/1\n    + b\ndelete app/old\n    - x\n"),
            (diff.Code, diff.Output));
        Assert.Matches(@"changes +app/color\n(.*\n)+ +undo +with `revert`", dry.Output);
        Assert.Equal((0, "wrote 3, deleted 1, skipped 0\n"), (applied.Code, applied.Output));
        Assert.Contains("recoverkv revert app/ --prefix --revision 8", applied.Error);
        Assert.Equal((0, 0), (again.Code, Number(again, "lastRevision")));
        Assert.Equal(
            "app=x app/color=green app/lock=me app/mail/to/0=a app/mail/to/1=b app/size=10 app2/a=x",
            await KeysAsync());
        var same = await RunAsync("diff", file, "--prune", "--json");
        Assert.Equal((0, 8), (same.Code, Number(same, "revision")));
    }

    [Theory]
    [InlineData("s.yaml", "a: no\nb: 010\nc: 1.10\nd: '~'\ne: ''\nf: 'x '", "a=no b=010 c=1.10 d=~ e= f=x ")]
    [InlineData("s.yaml", "a: ~\nb:\nc: null\nd: \"null\"\ne: !!str null", "a=\uFFFD b=\uFFFD c=\uFFFD d=null e=null")]
    [InlineData("s.yaml", "a:\n  b: |\n    \n    x\n  c: |\n    \n    \n    y\n", "a/b=\nx\n a/c=\n\ny\n")]
    [InlineData("s.yaml", "a: |\r\n    \r\n    x |\r\n      \r\n    y\r\n", "a=\nx |\n  \ny\n")]
    [InlineData("prod.env", "Mail__Host=a,b\nx_y=c,d\n", "Mail/Host=a,b x_y=c,d")]
    [InlineData("s.yml", "b: &b {x: 1, y: 2}\nc:\n  y: 3\n  <<: *b", "b/x=1 b/y=2 c/x=1 c/y=3")]
    [InlineData("s.yml", "l: [p, {q: r}]", "l/0=p l/1/q=r")]
    [InlineData("s.yaml", "\uFEFF---\r\na: |\r\n  x\r\n---\r\n", "a=x\n")]
    [InlineData(".env", "# note\nA=1\nB=\"two\"\nA=3\n", "A=3 B=two")]
    [InlineData("s.csv", "key,value\r\npear,1\r\n", "pear=1")]
    [InlineData(".env", "app_name=1\n", "app_name=1")]
    [InlineData("s.json", "{\"Header\":{\"Title\":\"x\"}}", "Header/Title=x")]
    [InlineData("s.json", "{\"Key\":\"k\",\"Value\":\"v\",\"M\":{\"a\":1}}", "Key=k M/a=1 Value=v")]
    [InlineData("s.json", "{\"key\":\"k\",\"issuer\":\"me\"}", "issuer=me key=k")]
    [InlineData("s.tsv", "app\t0\napp/a\t1\napp2/b\t2\n", "a=1")]
    [InlineData("s.json", "{ \"app/a\": true, \"app/b/c\": \"2\" }", "a=true b/c=2", "json")]
    [InlineData("s.json", "// flat\n{ \"On\": true, }", "On=True")]
    [InlineData("s.json", "{\"key\":\"a\",\"value\":\"1\"}\n", "a=1", "ndjson")]
    [InlineData("s.ndjson", "{\"key\":\"a__b\",\"value\":\"1\"}\n", "a__b=1")]
    [InlineData("s.json", "{\"key\":\"a\",\"value\":\"1\"}\n", "key=a value=1", "settings")]
    [InlineData("s.properties", "a=1,2\n", "a=1,2", "env")]
    [InlineData("appsettings.json", "{\"Key\":\"a\",\"Value\":\"1\"}\n", "Key=a Value=1")]
    [InlineData("s.json", "{\"header\":{},\"kvs\":[{\"key\":\"YXBwL2E=\",\"value\":\"MQ==\"}]}", "a=1", "etcd")]
    public async Task Sources_are_read_as_people_write_them(
        string name, string text, string expected, string? format = null)
    {
        var run = await RunAsync("apply", Save(name, text), format is null ? [] : ["--format", format]);

        Assert.True(run.Code == 0, run.Error);
        Assert.Equal(expected, (await KeysAsync()).Replace("app/", ""));
    }

    [Theory]
    [InlineData("s.json", "{\n\"a\": {\"b\": 1},\n\"c\": tru\n}", "line 3")]
    [InlineData("s.json", "{\n\"a\": {\"b\": 1},\n\"A:B\": 2\n}", "line 3: \"A:B\" is already set in line 2")]
    [InlineData("appsettings.json", "{\n\"a\": \"\\ud800\"}", "line 2")]
    [InlineData("appsettings.json", "", "line 1")]
    [InlineData("s.yaml", "a: 1\nb: [\nc: 2", "line 2: it is not valid YAML")]
    [InlineData("s.yaml", "a: 1\na: 2", "line 2: \"a\" is set twice")]
    [InlineData("s.yaml", "a: 1\n---\nb: 2", "line 3: a second YAML document")]
    [InlineData("s.yaml", "a: 1\nb: !vault x", "line 2: the tag is not supported")]
    [InlineData("s.yaml", "a: &a [*a]", "line 1: no earlier value")]
    [InlineData("s.yaml", "just text", "line 1: expected a mapping")]
    [InlineData("s.tsv", "a\t1\nb\t2\nc\t3\nbroken\n", "line 4")]
    [InlineData("s.tsv", "app/a\t1\nother/b\t2\n", "line 2: the key does not begin with")]
    [InlineData("s.tsv", "app2/a\t1\n", "line 1: the key does not begin with")]
    [InlineData(".env", "app/a=1\napp_b=2\n", "line 2: the key does not begin with")]
    [InlineData("s.tsv", "host smtp\n\nport\t25\nuser\tbob\n", "--skip-lines 1")]
    [InlineData("s.yaml", "a: 1\nb: 2\nz:\n\tq: 1", "line 3")]
    [InlineData("s.yaml", "# nothing\n", "has no keys")]
    [InlineData("s.tsv", "", "has no keys")]
    [InlineData("s.yaml", "a: 1\nA: 2", "line 2: \"A\" is already set in line 1")]
    [InlineData("s.yaml", "a:\n  b: [x,\n  y]\nc: 1", "indented")]
    [InlineData("s.yaml", "a: [\nx,\ny\n]\nc: 1", "indented")]
    [InlineData("s.yaml", "a:\n  <<: ~", "<< takes only mappings")]
    [InlineData(".env", "a__b=1\nA/B=2\n", "are the same setting")]
    [InlineData("s.properties", "# Overrides\nmail.to=a,b\ncors.methods=GET,POST\n", "Java's .properties")]
    [InlineData("s.toml", "a = 1\n", "TOML is not supported")]
    [InlineData("settings", "a=1\n", "add --format")]
    [InlineData("s.txt", "a,1\nb,2\n", "line 1")]
    [InlineData("s.json", "{ \"app/a\": true }", "(--format json)")]
    [InlineData("s.json", "[{\"key\":\"a\",\"value\":\"1\"}]", "(--format json)")]
    [InlineData("s.json", "{\"key\":\"a\",\"value\":\"1\"}\n", "(--format ndjson)")]
    [InlineData("s.json", "{\"header\":{},\"kvs\":[{\"key\":\"YQ==\"}]}", "(--format etcd)")]
    [InlineData("s.json", "[{\"key\":\"a\",\"flags\":0,\"value\":\"MQ==\"}]", "(--format consul)")]
    [InlineData("s.ndjson", "{\"key\":\"YQ==\",\"mod_revision\":2,\"value\":\"MQ==\"}\n", "from etcd or Consul")]
    public async Task A_bad_source_changes_nothing_and_names_its_file_and_line(string name, string text, string error)
    {
        await ShellAsync("put app/old x");

        var run = await RunAsync("apply", Save(name, text), "--prune");

        Assert.Equal((2, "app/old=x"), (run.Code, await KeysAsync()));
        Assert.Contains(name, run.Error);
        Assert.Contains(error, run.Error);
    }

    [Theory]
    [InlineData("L/0 L/1 L/2 M", "s.json", """{ "L": [1, 1] }""", "L/2", "L/0 L/1 M")]
    [InlineData("l/0/a l/0/b l/1/a", "s.yaml", "l: [{a: 1}]", "l/0/b l/1/a", "l/0/a")]
    [InlineData("L/0 L2", "s.json", """{ "L": [] }""", "L/0", "L L2")]
    [InlineData("Db:Url m/h m/p", "s.yaml", "M: {H: 1}\nDb: {Url: 1}", "Db:Url m/h", "Db/Url M/H m/p")]
    [InlineData("m/h m/x/y m2/h", "s.yaml", "M: ~", "m/h m/x/y", "M m2/h")]
    [InlineData("m m/p", "s.yaml", "m: {h: 1}", "m", "m/h m/p")]
    [InlineData("m/p", "s.yaml", "m: {}", "", "m m/p")]
    [InlineData("L/0 L/1", "s.yaml", "L: {0: 2}", "", "L/0 L/1")]
    [InlineData("L/0 L/1 L/a n/1 n/b x", ".env", "L__0=1\nn__1=1\nX=1", "L/1 x", "L/0 L/a X n/1 n/b")]
    [InlineData("L:0 L:1", "secrets.json", """{ "L:0": 1 }""", "L:1", "L:0")]
    [InlineData("A a/b l/1", "s.tsv", "a\t1\nl/0\t1\n", "", "A a a/b l/0 l/1")]
    public async Task What_the_settings_replace_is_shown_and_deleted_without_prune(
        string before, string name, string text, string deleted, string after)
    {
        await ShellAsync([.. before.Split(' ').Select(key => $"put app/{key} 1")]);
        var file = Save(name, text);

        var diff = await RunAsync("diff", file);
        var run = await RunAsync("apply", file);

        Assert.Equal((1, 0, 0), (diff.Code, run.Code, (await RunAsync("diff", file)).Code));
        Assert.Equal(deleted, string.Join(' ', Regex.Matches(diff.Output, "delete app/(.*)").Select(m => m.Groups[1])));
        Assert.Equal(after, Regex.Replace(await KeysAsync(), @"app/|=\S*", ""));
    }

    [Theory]
    [InlineData(".env", "L__0=1\nL__2=1\nNew=1", "with gaps")]
    [InlineData(".env", "L__1=1\nL__2=1\nNew=1", "with gaps")]
    [InlineData("secrets.json", """{ "L:0": 1, "L:2": 1, "New": 1 }""", "with gaps")]
    [InlineData(".env", "A=1\nL=", "its section is empty")]
    public async Task A_flat_source_that_may_have_lost_an_element_needs_prune(string name, string text, string why)
    {
        await ShellAsync("put app/L/0 1", "put app/L/1 1", "put app/L/2 1");
        var (file, before) = (Save(name, text), await KeysAsync());

        foreach (var command in new[] { "diff", "apply" })
        {
            var run = await RunAsync(command, file);
            Assert.Equal((2, before), (run.Code, await KeysAsync()));
            Assert.Contains(why, run.Error);
        }

        Assert.Equal(0, (await RunAsync("apply", file, "--prune")).Code);
        Assert.Equal(0, (await RunAsync("diff", file)).Code);
    }

    [Fact]
    public async Task A_leased_key_that_the_settings_replace_stays_and_is_a_conflict()
    {
        await ShellAsync("put app/host old --ttl 1h");

        var run = await RunAsync("apply", Save("s.yaml", "Host: new"));

        Assert.Equal((1, "app/Host=new app/host=old"), (run.Code, await KeysAsync()));
        Assert.Contains("app/host: leased", run.Error);
    }

    [Fact]
    public async Task Layers_are_one_revision_in_which_the_last_source_of_each_setting_wins()
    {
        await ShellAsync("put app/L/2 old");
        var first = Save("appsettings.json", """{ "L": ["a", "b"], "Mail": { "Host": "x", "Port": 1, "To": "u" } }""");
        Save("d/Mail__To", "v");
        string[] others = [Save("s.yaml", "L: [c]\nMail: {host: y}"), Save(".env", "Mail__Port=2"), _folder.File("d")];

        var run = await RunAsync("apply", first, [.. others, "--json"]);

        Assert.Equal((0, 3, 3), (run.Code, Number(run, "firstRevision"), Number(run, "lastRevision")));
        Assert.Equal("app/L/0=c app/L/1=b app/Mail/Port=2 app/Mail/To=v app/Mail/host=y", await KeysAsync());
        Assert.Equal(0, (await RunAsync("diff", first, [.. others, "--prune"])).Code);
        Assert.Equal(2, (await RunAsync("apply", first, Save("empty.yaml", ""), "--prune")).Code);
        Assert.Equal(2, (await RunAsync("apply", first, _folder.File("missing.json"))).Code);
    }

    [Fact]
    public async Task Layers_of_tables_keep_their_exact_keys()
    {
        await RunAsync("apply", Save("1.tsv", "A\t1\na\t1\n"), Save("2.csv", "a,2\n"));

        Assert.Equal("app/A=1 app/a=2", await KeysAsync());
    }

    [Fact]
    public async Task Standard_input_needs_a_format()
    {
        var refused = await CommandRun.OfAsync(_cluster, "apply - --prefix app", "a:\n  b: 1\n");
        await CommandRun.OfAsync(_cluster, "apply - --prefix app --format yaml", "a:\n  b: 2\n");

        Assert.Equal((2, "app/a/b=2"), (refused.Code, await KeysAsync()));
        Assert.Contains("--format yaml", refused.Error);
    }

    [Theory]
    [InlineData("diff", false, false)]
    [InlineData("diff --json", false, false)]
    [InlineData("apply --dry-run", false, false)]
    [InlineData("apply --dry-run --json", false, false)]
    [InlineData("apply", false, false)]
    [InlineData("diff", true, true)]
    [InlineData("diff --show-values", false, true)]
    [InlineData("diff --show-values --json", false, true)]
    public async Task Values_are_printed_only_in_a_terminal_or_on_request(string line, bool onTerminal, bool isShown)
    {
        await ShellAsync("put app/password hunter2", "put app/token hunter3");

        var run = await CommandRun.OfAsync(
            _cluster, $"{line} - --format yaml --prefix app --prune", "token: hunter4", onTerminal);

        Assert.NotEqual(2, run.Code);
        Assert.Equal(isShown ? 3 : 0, Regex.Count(run.Output + run.Error, "hunter"));
    }

    [Fact]
    public async Task Aliases_that_expand_without_bounds_are_refused()
    {
        var levels = Enumerable.Range(1, 12)
            .Select(i => $"l{i}: &l{i} [{string.Join(',', Enumerable.Repeat($"*l{i - 1}", 9))}]");
        var text = $"l0: &l0 {new string('x', 9000)}\n{string.Join('\n', levels)}";

        var run = await RunAsync("diff", Save("s.yaml", text));

        Assert.Equal(2, run.Code);
        Assert.Contains("expand to more than", run.Error);
    }

    [Fact]
    public async Task Only_prune_deletes_and_an_empty_source_needs_force()
    {
        await ShellAsync("put app/old x", "put app/lock me --ttl 1h");
        var (empty, leased) = (Save("s.yaml", ""), Save("l.yaml", "lock: other"));

        Assert.Equal((0, 0), ((await RunAsync("diff", empty)).Code, (await RunAsync("apply", empty)).Code));
        Assert.Equal((1, 1), ((await RunAsync("diff", leased)).Code, (await RunAsync("apply", leased)).Code));
        Assert.Equal("app/lock=me app/old=x", await KeysAsync());
        Assert.Equal(0, (await RunAsync("apply", empty, "--prune", "--force")).Code);
        Assert.Equal("app/lock=me", await KeysAsync());
    }

    [Theory]
    [InlineData("put app/b other", 1)]
    [InlineData("put app/a 2", 1)]
    [InlineData("put app/new x", 1)]
    [InlineData("delete app/extra", 1)]
    [InlineData("put app2/a x", 0)]
    [InlineData("put app/lock me --ttl 1h", 0)]
    public async Task If_revision_refuses_once_the_prefix_has_changed(string meanwhile, int code)
    {
        await ShellAsync("put app/a 1", "put app/extra x");
        var file = Save("s.yaml", "a: 2\nb: 2");
        var reviewed = Number(await RunAsync("diff", file, "--json"), "revision");
        await ShellAsync(meanwhile);

        var run = await RunAsync("apply", file, "--if-revision", $"{reviewed}");

        Assert.Equal((code, code == 0), (run.Code, (await KeysAsync()).Contains("app/b=2")));
    }

    [Theory]
    [InlineData("app/a", false)]
    [InlineData("app/b", false)]
    [InlineData("app/other", true)]
    public async Task A_write_that_races_with_one_transaction_stays_and_nothing_is_applied(string key, bool isReviewed)
    {
        await ShellAsync("put app/a 1");
        var writes = 0;
        _cluster.Intercept = (_, message, _) =>
        {
            if (message is WriteBatch batch && batch.Requests.Any(request => request.Session > 0) && writes++ == 0)
                _cluster.Write(WriteRequestCodec.Create(-1, 1, 0, [new(OperationKind.Put, key, "raced"u8.ToArray())]));
            return false;
        };

        var run = await RunAsync(
            "apply", Save("s.yaml", "a: 2\nb: 2\nc: 2"), isReviewed ? ["--if-revision", "2"] : []);

        Assert.Equal(1, run.Code);
        Assert.Contains("nothing was changed", run.Error);
        Assert.Contains($"{key}=raced", await KeysAsync());
        Assert.DoesNotContain("=2", await KeysAsync());
    }

    [Theory]
    [InlineData(1, false, "2", 1, "nothing was changed")]
    [InlineData(2000, false, "2", 1, "another client wrote app/other meanwhile")]
    [InlineData(1, false, null, 1, "another client wrote app/other meanwhile")]
    [InlineData(1, true, "2", 0, "to take this back")]
    public async Task A_write_to_another_key_of_an_owned_prefix_is_a_conflict_unless_it_is_leased(
        int keys, bool isLeased, string? reviewed, int code, string error)
    {
        await ShellAsync("put app/a 1");
        var (put, writes) = (new TransactionOperation.Put("app/other", "x"u8.ToArray(), 0, isLeased ? 60_000 : 0), 0);
        _cluster.Intercept = (_, message, _) =>
        {
            if (message is WriteBatch batch && batch.Requests.Any(request => request.Session > 0) && writes++ == 0)
                _cluster.Write(WriteRequestCodec.Create(-1, 1, 0, [], command: new Transaction([], [put], [])));
            return false;
        };
        var file = Save("s.yaml", string.Concat(Enumerable.Range(0, keys).Select(i => $"k{i}: v\n")));

        var run = await RunAsync("apply", file, reviewed is null ? ["--prune"] : ["--if-revision", reviewed]);

        Assert.Equal(code, run.Code);
        Assert.Contains(error, run.Error);
    }

    [Fact]
    public async Task A_source_prefix_selects_whole_names_and_prunes_nothing_if_it_selects_none()
    {
        Save("d/prod/a", "1");
        Save("d/prod2/b", "2");

        var moved = await RunAsync("apply", _folder.File("d"), "--source-prefix", "prod", "--prune");
        var mistyped = await RunAsync("apply", _folder.File("d"), "--source-prefix", "prd", "--prune");

        Assert.Equal((0, 2, "app/a=1"), (moved.Code, mistyped.Code, await KeysAsync()));
    }

    [Fact]
    public async Task A_change_that_exceeds_the_quota_deletes_nothing()
    {
        await ShellAsync("put app/old x");
        _cluster.Room = _cluster.Room with { FreeBytes = 10_000 };

        var run = await RunAsync(
            "apply", Save("s.tsv", string.Concat(Enumerable.Range(0, 2000).Select(i => $"k{i}\tv\n"))), "--prune");

        Assert.Equal((3, "app/old=x"), (run.Code, await KeysAsync()));
    }

    [Fact]
    public async Task The_same_command_completes_an_interrupted_change_of_several_transactions()
    {
        var lines = Enumerable.Range(0, 3000).Select(i => $"k{i * 7919 % 3000}\tv\n").ToList();
        await RunAsync("apply", Save("part.tsv", string.Concat(lines.Take(1024))));
        var file = Save("s.tsv", string.Concat(lines));

        var run = await RunAsync("apply", file, "--if-revision", "1");

        Assert.Equal((0, "wrote 1976, deleted 0, skipped 0\n"), (run.Code, run.Output));
        Assert.Contains("it is not atomic", run.Error);
        Assert.Contains("--revision 3..4", run.Error);
        Assert.Equal(0, (await RunAsync("diff", file, "--prune")).Code);
    }

    [Theory]
    [InlineData("tsv")]
    [InlineData("csv")]
    [InlineData("ndjson")]
    [InlineData("json")]
    public async Task A_dump_of_a_prefix_shows_no_difference(string extension)
    {
        await ShellAsync("put app2/a x");
        await RunAsync("apply", Save("s.json", """{ "a": { "b/c": null, "d": "\"x\", y", "e": "" }, "é": {} }"""));
        var dump = _folder.File($"dump.{extension}");
        await CommandRun.OfAsync(["-c", _cluster.ContactPoints[0], "dump", dump, "--prefix", "app"]);

        var run = await RunAsync("diff", dump, extension == "json" ? ["--prune", "-f", "ndjson"] : ["--prune"]);

        Assert.True(run is { Code: 0, Output: "" }, run.Output + run.Error);
    }

    [LinuxFact]
    public async Task A_directory_has_a_key_for_each_file_but_none_from_outside_or_hidden_ones()
    {
        Save("outside", "secret");
        Save("d/a", "1\n");
        Save("d/sub/b", "2");
        Save("d/.git/config", "secret");
        Save("d/sub/.hidden", "secret");
        (string Link, string Target)[] links =
        [
            ("in", "sub/b"), ("out", "../outside"), ("up", ".."), ("token", ".git/config"), ("sub/loop", "."),
            ("via", "up/outside"),
        ];
        foreach (var (link, target) in links) File.CreateSymbolicLink(_folder.File($"d/{link}"), target);

        var run = await RunAsync("apply", _folder.File("d") + "/");

        Assert.Equal("app/a=1\n app/in=2 app/sub/b=2", await KeysAsync());
        Assert.Equal(5, run.Error.Split("skipped the link").Length - 1);
        File.CreateSymbolicLink(_folder.File("d/broken"), "missing");
        Assert.Equal(2, (await RunAsync("apply", _folder.File("d"), "--prune")).Code);
    }

    [LinuxFact]
    public async Task A_mounted_config_map_is_read()
    {
        Save("m/..2027_01_04_10_00_00.1/color", "blue");
        Save("m/..2027_01_04_10_00_00.1/mail/host", "smtp");
        File.CreateSymbolicLink(_folder.File("m/..data"), "..2027_01_04_10_00_00.1");
        foreach (var name in new[] { "color", "mail" })
            File.CreateSymbolicLink(_folder.File($"m/{name}"), $"..data/{name}");

        await RunAsync("apply", _folder.File("m"));
        Assert.Equal("app/color=blue app/mail/host=smtp", await KeysAsync());

        await RunAsync("apply", _folder.Path, "--prune");
        Assert.Equal("app/m/color=blue app/m/mail/host=smtp", await KeysAsync());
    }

    [Fact]
    public void Records_beyond_the_memory_of_one_run_are_sorted()
    {
        using var records = new SortedRecords();
        var value = new byte[100_000];
        for (var line = 1; line <= 800; line++) records.Add($"{line * 7919 % 400:D3}", value, line);

        Assert.Equal(
            Enumerable.Range(1, 800).Select(line => ($"{line * 7919 % 400:D3}", (long)line)).Order(),
            records.Read().Select(record => ($"{record.Key}", record.Line)));
    }

    private static long Number(CommandRun run, string field) =>
        JsonDocument.Parse(run.Output.TrimEnd().Split('\n')[^1]).RootElement.GetProperty(field).GetInt64();

    private string Save(string name, string text)
    {
        var path = _folder.File(name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllBytes(path, Encoding.UTF8.GetBytes(text));
        return path;
    }

    private Task<CommandRun> RunAsync(string command, string source, params string[] options) =>
        CommandRun.OfAsync(["-c", _cluster.ContactPoints[0], command, source, "--prefix", "app", .. options]);

    private Task<CommandRun> ShellAsync(params string[] lines) =>
        CommandRun.OfAsync(_cluster, "shell", string.Join('\n', lines) + "\n");

    private async Task<string> KeysAsync()
    {
        await using var client = await RecoverKvClient.ConnectAsync(_cluster.ContactPoints);
        var all = await client.RangeAsync(new RangeQuery { Range = KeyRange.All });
        return string.Join(' ', all.Items.Select(item => $"{item.Key}={item.Text}"));
    }
}
