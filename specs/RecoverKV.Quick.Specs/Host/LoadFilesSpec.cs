using System.IO.Compression;
using System.IO.Pipelines;
using System.Text;
using RecoverKV.Host;
using RecoverKV.Host.Loading;
using RecoverKV.Host.Records;
using RecoverKV.Host.Records.Detection;

namespace RecoverKV.Specs.Host;

/// <summary>What <c>load</c> stores from files as people and other programs save them.</summary>
public sealed class LoadFilesSpec
{
    private const string Both = "a=1|b=2";

    [Theory]
    [InlineData("x.tsv", "a\t1\r\nb\t2\r\n")]
    [InlineData("x.tsv", "a\t1\rb\t2\r")]
    [InlineData("x.tsv", "a\t1\nb\t2\r\n")]
    [InlineData("x.tsv", "\uFEFFa\t1\nb\t2")]
    [InlineData("x.tsv", "\na\t1\n   \n\t\nb\t2\n\n")]
    [InlineData("x.tsv", "a\t1\t\nb\t2\t\n")]
    [InlineData("x.tsv", "key\tvalue\na\t1\nb\t2\n")]
    [InlineData("x.tsv", "Key\tValue\na\t1\nb\t2\n")]
    [InlineData("x.tsv", "Settings\n\na\t1\nb\t2\n")]
    [InlineData("x.tsv", "Settings\na\t1\nb\t2\n")]
    [InlineData("x.tsv", "note\tvalue\tkey\nx\t1\ta\n\t2\tb\n")]
    [InlineData("x.tsv", "\"a\"\t\"1\"\n\"b\"\t\"2\"\n")]
    [InlineData("x.csv", "\uFEFFkey,value\r\na,1\r\nb,2\r\n")]
    [InlineData("x.csv", "\"Name \",\"VALUE\"\na,1\nb,2\n")]
    [InlineData("x.csv", "a,1\rb,2\r")]
    [InlineData("x.csv", "a;1\r\nb;2\r\n")]
    [InlineData("x.csv", "a\t1\nb\t2\n")]
    [InlineData("x.csv", "sep=|\r\na|1\r\nb|2\r\n")]
    [InlineData("x.csv", "a, 1\nb, \"2\"\n")]
    [InlineData("x.csv", "a,1,,\n,,,\nb,2,,\n\n")]
    [InlineData("x.csv", "Settings,\r\n,\r\na,1\r\nb,2\r\n")]
    [InlineData("x.csv", "# Exported: 1, 2, 3\nreport;\nkey;value;remarks\na;1;x\nb;2\n")]
    [InlineData("-", "a,1\nb,2\n")]
    [InlineData("-", "sep=;\na;1\nb;2\n")]
    [InlineData("-", "a=1\nb=2\n")]
    [InlineData(".env.local", "# comment\r\nexport a = 1 # one\r\n\r\nb='2'\r\n")]
    [InlineData("x.env", "a\t1\nb\t2\n")]
    [InlineData("x.ndjson", "{\"Key\":\"a\",\"VALUE\":1}\r\n\r\n{\"Value\":\"x\",\"key\":\"b\",\"value\":\"2\"}")]
    [InlineData("-", "{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"b\",\"value\":\"2\"}\n")]
    [InlineData("-", "{\n\t\"key\": \"a\",\n\t\"value\": 1\n}\n{\n\t\"key\": \"b\",\n\t\"value\": 2\n}\n")]
    [InlineData("x.json", "[{\"key\":\"a\",\"value\":\"1\"},{\"value\":2,\"key\":\"b\",\"more\":[{}]}]")]
    [InlineData("x.json", "[[\"a\",1],[\"b\",\"2\"]]")]
    [InlineData("x.json", "\uFEFF// comment\r\n{\r\n \"a\": 1,\r\n \"b\": \"2\",\r\n}\r\n")]
    [InlineData("-", "{\"a\":\"1\",\"b\":2}")]
    [InlineData(
        "-",
        "{\"header\":{\"revision\":2},\"kvs\":[{\"key\":\"YQ==\",\"value\":\"MQ==\"},"
        + "{\"key\":\"bG9jaw==\",\"lease\":7},{\"key\":\"Yg==\",\"value\":\"Mg==\",\"lease\":0}],\"count\":3}\n")]
    [InlineData(
        "x.json",
        "[\n\t{\"key\":\"a\",\"flags\":0,\"value\":\"MQ==\"},\n\t{\"key\":\"b\",\"flags\":0,\"value\":\"Mg==\"}\n]")]
    public async Task An_ordinary_file_gives_the_same_keys_as_a_clean_one(string name, string content)
    {
        var load = await LoadAsync(new InputOptions(name), Bytes(content));
        Assert.Equal((0, Both, "loaded 2, bad 0\n"), (load.Code, load.Stored, load.Output));
    }

    [Theory]
    [InlineData("A\nB\n")]
    [InlineData("\uFEFFA\r\n\r\nB")]
    [InlineData("A B")]
    [InlineData("[A,\nB]")]
    [InlineData("[A]\n[B]\n")]
    public async Task Entries_of_etcd_and_Consul_are_decoded_however_they_are_wrapped(string wrapping)
    {
        string[] shapes =
        [
            """{"key":"KEY64","create_revision":2,"mod_revision":2,"version":1,"value":"VALUE64"}""",
            "{\n \"key\": \"KEY64\",\n \"mod_revision\": 2,\n \"value\": \"VALUE64\"\n}",
            """{"key":"KEY64","modRevision":"2","value":"VALUE64","lease":"0"}""",
            """{"header":{"revision":2},"kvs":[{"key":"KEY64","value":"VALUE64"}],"count":1}""",
            """{"key":"KEY","flags":0,"value":"VALUE64"}""",
            """{"LockIndex":0,"Key":"KEY","Flags":0,"Value":"VALUE64","CreateIndex":5,"ModifyIndex":5}""",
        ];
        foreach (var shape in shapes)
        {
            var text = string.Concat(wrapping.Select(c => c switch
            {
                'A' => Entry("a", "1"),
                'B' => Entry("b", "2"),
                _ => $"{c}",
            }));
            foreach (var name in new[] { "-", "x.json" })
            {
                var load = await LoadAsync(new InputOptions(name), Bytes(text));
                Assert.Equal((text, 0, Both), (text, load.Code, load.Stored));
            }

            string Entry(string key, string value) => new StringBuilder(shape)
                .Replace("KEY64", Convert.ToBase64String(Bytes(key))).Replace("KEY", key)
                .Replace("VALUE64", Convert.ToBase64String(Bytes(value))).ToString();
        }
    }

    [Fact]
    public async Task An_entry_of_etcd_after_plain_records_is_a_bad_line()
    {
        var load = await LoadAsync(new InputOptions("-"), Bytes("""
            {"key":"a","value":"1"}
            {"key":"Yg==","mod_revision":2,"value":"Mg=="}
            """));
        Assert.Equal((2, "a=1"), (load.Code, load.Stored));
        Assert.Contains("line 2: the record is from etcd or Consul", load.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"key":"YQ==","value":"MQ=="}""")]
    [InlineData("YQ==\tMQ==")]
    public async Task Base64_without_a_sign_of_its_origin_is_stored_with_a_warning(string line)
    {
        var load = await LoadAsync(new InputOptions("-"), Bytes(line + "\n"));
        Assert.Equal((0, "YQ===MQ=="), (load.Code, load.Stored));
        Assert.Contains("warning: the keys look like base64", load.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("utf-16", true)]
    [InlineData("utf-16", false)]
    [InlineData("utf-16BE", true)]
    [InlineData("utf-16BE", false)]
    [InlineData("utf-32", true)]
    public async Task Wide_encodings_are_converted_also_inside_gzip(string name, bool mark)
    {
        var bytes = Encoding.GetEncoding(name).GetBytes((mark ? "\uFEFF" : "") + "key;value\r\nclé;値\r\n");
        var given = mark ? null : Encoding.GetEncoding(name);
        Assert.Equal("clé=値", (await LoadAsync(new InputOptions("x.csv") { Encoding = given }, bytes)).Stored);
        Assert.Equal("clé=値", (await LoadAsync(new InputOptions("x.csv.gz") { Encoding = given }, Gzip(bytes))).Stored);
    }

    [Theory]
    [InlineData("x.csv", "price;1,50\r\n", "price=1,50")]
    [InlineData("x.tsv", "\"a\tb\"\t1\n", "a\tb=1")]
    [InlineData("x.csv", "a,\n\nb,\n,\nc,3\n", "a=|b=|c=3")]
    [InlineData("x.csv", "a,\"x\r\ny\"\r\n", "a=x\r\ny")]
    [InlineData("x.txt", "a\t\"say \"\"hi\"\"\"\r\nb\t\"x\ny\"\r\n", "a=say \"hi\"|b=x\ny")]
    [InlineData("x.env", "a=\"x\\n\\\"y\r\nz\"\r\nb='\\n $c'\r\nc=u#v=w\r\nd=", "a=x\n\"y\nz|b=\\n $c|c=u#v=w|d=")]
    [InlineData("x.json", "{\"a\":1.50,\"b\":12345678901234567890,\"c\":true}", "a=1.50|b=12345678901234567890|c=true")]
    [InlineData("x.json", "[{\"key\":7,\"value\":{ \"x\": [1, \"\\n\", {}] }}]", "7={\"x\":[1,\"\\n\",{}]}")]
    [InlineData("x.json", "{\"header\":{\"revision\":1}}", "")]
    [InlineData("x.json", "[{\"Key\":\"d/\",\"Flags\":0,\"Value\":null},{\"Key\":\"l\",\"Session\":\"s\"}]", "d/=")]
    public async Task Values_keep_their_content(string name, string content, string expected)
    {
        var load = await LoadAsync(new InputOptions(name), Bytes(content));
        Assert.Equal((0, expected), (load.Code, load.Stored));
    }

    [Theory]
    [InlineData("-", "/usr\t4096 2024-01-01 drwxr-xr-x\n/usr/a, b\t12 2024-01-01 -rw-r--r--\n")]
    [InlineData("-", "k\tv\n")]
    [InlineData("-", "key\tvalue\n")]
    [InlineData("-", "name\tAlice\nage\t30\nport\t80\n")]
    [InlineData("-", "b\tx\nkey\tvalue\na\ty\n")]
    [InlineData("-", "Empty\t\na\t1\tmore\n#tag\t\n")]
    [InlineData("-", "a\t\"JSON string\"\nb\t{\"c\":\"d\"}\n")]
    [InlineData("-", "[1]\t2\n{\"a\":1}\t3\n")]
    [InlineData("-", "a=1,2\t3;4\n")]
    [InlineData("-", "a\tx\ry\n")]
    [InlineData("x.csv", "a,1;2\nb,3;4\n")]
    [InlineData("x.csv", "a, 1\nb,2\n")]
    [InlineData("x.json", """{"key":"a","flags":0,"value":"hello"}""")]
    [InlineData("x.json", """{"key":"a","value":"hello","mod_revision":2}""")]
    [InlineData("x.json", """{"key":"user","value":"MQ==","uid":3,"createRevision":2,"modRevision":2}""")]
    public async Task Clean_data_is_read_literally(string name, string content)
    {
        var literal = await LoadAsync(new InputOptions(name) { Literal = true }, Bytes(content));
        var load = await LoadAsync(new InputOptions(name), Bytes(content));
        Assert.Equal((0, literal.Stored, literal.Output), (load.Code, load.Stored, load.Output));
    }

    [Theory]
    [InlineData("x.tsv", "key\tvalue\nother\t1\n", "--no-header")]
    [InlineData("x.csv", "sku,price\nb,1\na,2\n", "--header")]
    [InlineData("x.csv", "My settings,\nb,1\na,2\n", "title")]
    [InlineData("x.csv", "Exported,2026\n\nkey,value\na,1\n", "--skip-lines 2")]
    [InlineData("x.csv", "a;x,y\n", "--delimiter")]
    [InlineData("-", "a=1,2\n", "--format env")]
    [InlineData("x.csv", "caf\u00E9,1\r\n", "--encoding windows-1252")]
    [InlineData("x.json", "{\"a\":1,\"b\":{\"c\":2}}", "nested")]
    [InlineData("x.json", "{\n\"key\":1,\n\"value\":2,\n\"port\":3\n}", "--format json")]
    [InlineData("x.json", "[{\"key\":\"a\",\"flags\":0,\"value\":\"hello\"}]", "--format consul")]
    [InlineData("x.json", "{\"kvs\":[{\"key\":\"YQ==\"},{\"key\":\"Yg==\"}]}", "--keys-only")]
    [InlineData("x.json", "[\n{\"key\":\"a\",\"value\":1},\n{\"key\" 2}]", "line 3: invalid JSON")]
    [InlineData("x.json", "[{\"key\":\"a\",\"value\":1}", "invalid JSON")]
    [InlineData("-", """{"key":"YQ==","mod_revision":2,"value":"hello"}""", "--format etcd")]
    [InlineData("-", """{"key":"/foo","mod_revision":2,"value":"true"}""", "--format ndjson")]
    [InlineData("-", """{"key":"a","flags":0,"value":"true"}""", "--format ndjson")]
    [InlineData("x.csv", "key,mod_revision,value\nYQ==,2,MQ==\n", "etcd or Consul export")]
    [InlineData("-", """{"items":[{"key":"YQ==","mod_revision":2}]}""", "extract etcd's entries")]
    [InlineData("x.xlsx", "PK\u0003\u0004a\tb\n", "zip")]
    [InlineData("x.db", "SQLite format 3\0a\tb\n", "SQLite")]
    [InlineData("-", "a\tb\n\0\u0001\n\0\u0002\n", "binary")]
    [InlineData("x.yaml", "a: 1,2\n", "recoverkv apply")]
    [InlineData("x.properties", "# Overrides\na.b=1,2\nc=3,4\n", "Java's .properties")]
    [InlineData("x.toml", "a = [1, 2]\n", "TOML")]
    [InlineData("-", "a=1,2\nb 3,4\n", "may be CSV, or settings")]
    [InlineData("-", "a: 1,2\nb c=3,4\n", "may be CSV, or settings")]
    [InlineData("-", "a:\n b: 1\n c: 2\nd:\n e: 3\n f: 4\ng:\t5\nh:\n i: 6\n j: 7\n", "not recognized")]
    [InlineData("-", "\u00FF\u00FEa\0\t\01", "--encoding")]
    [InlineData("-", "a\0\t\01\0\n\0", "UTF-16 without a byte order mark")]
    [InlineData("x.csv", "\0a\0,\01\0\n", "UTF-16 without a byte order mark")]
    public async Task An_ambiguous_or_foreign_file_stores_nothing(string name, string latin1, string named)
    {
        var load = await LoadAsync(new InputOptions(name), Encoding.Latin1.GetBytes(latin1));
        Assert.Equal((2, ""), (load.Code, load.Stored));
        Assert.StartsWith("nothing was stored: ", load.Error, StringComparison.Ordinal);
        Assert.Contains(named, load.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_backup_is_refused_with_the_command_that_reads_it()
    {
        var load = await LoadAsync(new InputOptions("x"), [.. "SQLite format 3\0"u8, .. new byte[52], .. "RKV1"u8]);
        Assert.Contains("recoverkv restore", load.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Truncated_gzip_is_refused()
    {
        var lines = string.Concat(Enumerable.Range(0, 500).Select(i => $"k{i}\t{i * 7919}\n"));
        var load = await LoadAsync(new InputOptions("-"), Gzip(Bytes(lines))[..^100]);
        Assert.Equal((2, ""), (load.Code, load.Stored));
        Assert.Contains("truncated", load.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("key\tvalue\nz\t1\n", "--header", "\"z\" = \"1\"", 1)]
    [InlineData("key\tvalue\nz\t1\n", "--no-header", "\"key\" = \"value\"", 2)]
    [InlineData("Exported,2026\n\nkey,value\na,1\n", "--skip-lines 2", "\"a\" = \"1\"", 1)]
    [InlineData("a;x,y\n", "--delimiter ;", "\"a\" = \"x,y\"", 1)]
    [InlineData("a;x,y\n", "--delimiter ,", "\"a;x\" = \"y\"", 1)]
    [InlineData("a=1,2\n", "--format env", "\"a\" = \"1,2\"", 1)]
    [InlineData("{\"b\":{\"c\": 2}}", "--format json", "\"b\" = \"{\"c\":2}\"", 1)]
    [InlineData("""{"key":"YQ==","value":null}""", "--format etcd", "\"a\" = \"\"", 1)]
    [InlineData("é\t1\r\n", "--encoding windows-1252", "\"Ã©\" = \"1\"", 1)]
    [InlineData("\uFEFFa\t\u001b[1\r\n", "--literal", "\"\\ufeffa\" = \"\\x1b[1\\r\"", 1)]
    public async Task An_option_decides_and_a_dry_run_needs_no_cluster(
        string content, string options, string shown, int count)
    {
        using var terminal = new TestTerminal(content);
        Assert.Equal(0, await TestedCli.RunAsync(["load", "-", "--dry-run", .. options.Split(' ')], terminal.Terminal));
        Assert.Equal($"would load {count}, bad 0", terminal.Output.Trim());
        Assert.Contains($"would store {shown}", terminal.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--literal --header")]
    [InlineData("--literal --format env")]
    [InlineData("--header --no-header")]
    [InlineData("--delimiter ab")]
    [InlineData("--encoding nonsense")]
    [InlineData("--skip-lines -1")]
    public async Task Invalid_options_are_usage_errors(string options)
    {
        using var terminal = new TestTerminal("a\t1\n");
        Assert.Equal(2, await TestedCli.RunAsync(["load", "-", "--dry-run", .. options.Split(' ')], terminal.Terminal));
        Assert.Equal("", terminal.Output);
    }

    [Fact]
    public async Task The_result_can_be_json()
    {
        using var terminal = new TestTerminal("a\t1\nb\t2\nbad\n");
        Assert.Equal(2, await TestedCli.RunAsync(["load", "-", "--dry-run", "--json"], terminal.Terminal));
        Assert.Equal(
            """{"loaded":2,"bad":1,"leased":0,"format":"tsv","complete":true,"dryRun":true}""", terminal.Output.Trim());
    }

    [Fact]
    public async Task What_was_detected_and_skipped_is_reported_and_lines_keep_their_numbers()
    {
        var load = await LoadAsync(
            new InputOptions("x.csv.gz"), Gzip(Bytes("My \u001b]0;\r\nkey;value\r\na;1\r\n\r\nb\r\n")));
        Assert.Equal(
            """
            detected gzip, CRLF line endings, the delimiter ";"
            skipped line 1 ("My \x1b]0;") as a title; use --no-header if it is data
            skipped line 2 ("key;value") as a header; use --no-header if it is data
            line 5: expected 2 fields, got 1
            skipped 1 blank line
            """,
            load.Error.Trim().ReplaceLineEndings("\n"));
        Assert.Equal("", (await LoadAsync(new InputOptions("-"), Bytes("a\t1\n"))).Error);
    }

    [Theory]
    [InlineData("x.tsv", "", "k{0}\t{1}\r\n", "")]
    [InlineData("x.json", "[", "{{\"key\":\"k{0}\",\"value\":\"{1}\"}},", "]")]
    [InlineData("x.json", "{", "\"k{0}\":\"{1}\", /* c */\n", "}")]
    public async Task A_file_is_read_beyond_the_sample(string name, string start, string record, string end)
    {
        var value = new string('v', 997);
        var records = Enumerable.Range(0, 1500).Select(i => string.Format(null, record, i, value));
        var load = await LoadAsync(new InputOptions(name), Bytes(start + string.Concat(records) + end));
        Assert.Equal(string.Join('|', Enumerable.Range(0, 1500).Select(i => $"k{i}={value}")), load.Stored);
    }

    [Theory]
    [InlineData("x.tsv", "a\t1\nb\t")]
    [InlineData("x.csv", "a,1\nb,\"")]
    [InlineData("x.csv", "a,1\nb,\"\nc,3\n")]
    [InlineData("x.env", "a=1\nb=\"")]
    [InlineData("x.ndjson", "{\"key\":\"a\",\"value\":1}\n{\"key\":\"b\",\"value\":\"")]
    [InlineData("x.json", "{\"a\":1,\"b\":\"")]
    public async Task An_endless_record_stops_the_load(string name, string start)
    {
        var load = await LoadAsync(new InputOptions(name), new Endless(Bytes(start)));
        Assert.Equal((2, "a=1"), (load.Code, load.Stored));
        Assert.Contains("the record is longer than", load.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_long_line_inside_gzip_is_skipped()
    {
        var load = await LoadAsync(new InputOptions("-"), Gzip(Bytes($"a\t1\nx\t{new string('x', 3 << 20)}\nb\t2\n")));
        Assert.Equal((2, Both, "loaded 2, bad 1\n"), (load.Code, load.Stored, load.Output));
    }

    [Fact]
    public async Task A_pipe_is_loaded_before_it_ends_once_it_has_delivered_a_record()
    {
        var pipe = new Pipe();
        await pipe.Writer.WriteAsync(Bytes("key;value\r\n"));
        var opening = RecordInput.OpenAsync(
            pipe.Reader.AsStream(), new InputOptions("-"), 1 << 20, TimeSpan.Zero, CancellationToken.None);
        Assert.False(opening.IsCompleted);
        await pipe.Writer.WriteAsync(Bytes("a;1\r\n"));
        await using var records = (await opening).Reader.ReadAsync(CancellationToken.None).GetAsyncEnumerator();
        Assert.True(await records.MoveNextAsync());
        Assert.Equal(Bytes("a"), records.Current.Record.Key);
        await pipe.Writer.WriteAsync(Bytes("b;2\r\n"));
        Assert.True(await records.MoveNextAsync());
        Assert.Equal((3, "2"), (records.Current.Line, Encoding.UTF8.GetString(records.Current.Record.Value)));
        await pipe.Writer.CompleteAsync();
        Assert.False(await records.MoveNextAsync());
    }

    [Fact]
    public void Progress_shows_count_and_rate_and_a_share_only_if_the_total_is_known()
    {
        Assert.Equal("12,000 keys, 3,000/s, 0:04", LoadProgress.Describe(12_000, null, TimeSpan.FromSeconds(4)));
        Assert.Equal(
            "[#####---------------] 25% 40 keys, 10/s, 0:12 left",
            LoadProgress.Describe(40, 0.25, TimeSpan.FromSeconds(4)));
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static byte[] Gzip(byte[] bytes)
    {
        using var compressed = new MemoryStream();
        using (var gzip = new GZipStream(compressed, CompressionLevel.Fastest)) gzip.Write(bytes);
        return compressed.ToArray();
    }

    private static Task<Outcome> LoadAsync(InputOptions options, byte[] bytes) =>
        LoadAsync(options, new MemoryStream(bytes));

    private static async Task<Outcome> LoadAsync(InputOptions options, Stream input)
    {
        using var terminal = new TestTerminal();
        var stored = new List<string>();
        try
        {
            var code = await new LoadRun(terminal.Terminal, options, json: false).StoreAsync(
                input,
                record =>
                {
                    stored.Add($"{Encoding.UTF8.GetString(record.Key)}={Encoding.UTF8.GetString(record.Value)}");
                    return Task.CompletedTask;
                },
                keyAndValueBytes: 4096);
            return new(code, string.Join('|', stored), terminal.Output.ReplaceLineEndings("\n"), terminal.Error);
        }
        catch (UsageException e)
        {
            return new(Failures.CodeOf(e), string.Join('|', stored), terminal.Output, e.Message);
        }
    }

    private sealed record Outcome(int Code, string Stored, string Output, string Error);

    /// <summary>Some bytes, and then the letter x without end.</summary>
    private sealed class Endless(byte[] start) : MemoryStream(start)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            buffer.Span[Read(buffer.Span)..].Fill((byte)'x');
            return ValueTask.FromResult(buffer.Length);
        }
    }
}
