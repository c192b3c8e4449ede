using RecoverKV.Actors.Configuration;
using RecoverKV.Host;

namespace RecoverKV.Specs.Configuration;

/// <summary>Node files take the forms that HOCON users write.</summary>
public sealed class HoconFormsSpec
{
    private const string Minimal = """
        recoverkv {
          node = a
          members = ["a@127.0.0.1:4051"]
          data = "/data"
          chaos-secret = earlier
        }
        """;

    private const string Awkward = "a\"b\\n ${x} # }\n[é";

    private static readonly Dictionary<string, string> Variables =
        new() { ["FORMS_SET"] = "value", ["FORMS_PORT"] = "4052", ["FORMS_AWKWARD"] = Awkward };

    [Theory]
    [InlineData("on ON true True yes YES 1", true)]
    [InlineData("off Off false FALSE no No 0", false)]
    public void Switches_take_every_spelling(string spellings, bool value) =>
        Assert.All(spellings.Split(' '), s => Assert.Equal(value, With($"chaos = {s}").Chaos));

    [Fact]
    public void Choices_take_any_letter_case()
    {
        var settings = With("durability = OS\nlog-level = info\nquota.disk = Auto");
        Assert.Equal((Durability.Os, "INFO", null), (settings.Durability, settings.LogLevel, settings.Quota.Disk));
    }

    [Theory]
    [InlineData("2 seconds|2second|2 s|2S|2 sec|2000 millis|2000MS|2000000us|2000000000 nanoseconds", 2000)]
    [InlineData("90m|90M|90 minutes|90min|1.5 hours|1.5H", 5_400_000)]
    [InlineData("1d|1 day|1 Days", 86_400_000)]
    public void Durations_take_every_unit(string spellings, int milliseconds) => Assert.All(
        spellings.Split('|'), s => Assert.Equal(
            TimeSpan.FromMilliseconds(milliseconds),
            With($"history.keep-time = {s}").ProtocolOptions(Guid.Empty, 1, 1).HistoryTime));

    [Theory]
    [InlineData("16MB|16 mb|16 megabytes|16000kB|16000 KB|0.016GB|16000000 bytes|16000000b", 16_000_000)]
    [InlineData("16MiB|16mib|16M|16m|16 Mi|16 mebibytes|16384K", 16L << 20)]
    [InlineData("1TiB|1T|1024 G", 1L << 40)]
    public void Sizes_take_decimal_and_binary_units(string spellings, long bytes) => Assert.All(
        spellings.Split('|'), s => Assert.Equal(bytes, With($"checkpoint.bytes = {s}").Checkpoint.Bytes));

    [Theory]
    [InlineData("log-memory = 999999999999999 YiB")]
    [InlineData("log-memory = 16 seconds")]
    [InlineData("log-memory = MB")]
    [InlineData("lease = 2 MB")]
    [InlineData("lease = 2 ns")]
    public void A_wrong_unit_or_amount_is_refused(string line) => Assert.StartsWith(
        $"recoverkv.{line.Split(' ')[0]}: expected a ",
        Assert.Throws<InvalidSettingsException>(() => With(line)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("${FORMS_SET}", "value")]
    [InlineData("${?FORMS_SET}", "value")]
    [InlineData("${FORMS_AWKWARD}", Awkward)]
    [InlineData("${FORMS_SET}/x/${FORMS_PORT}\":\"${recoverkv.node}", "value/x/4052:a")]
    [InlineData("${?FORMS_UNSET}", "earlier")]
    [InlineData("${?FORMS_UNSET} // comment", "earlier")]
    [InlineData("${?FORMS_UNSET}\r", "earlier")]
    [InlineData("${?FORMS_UNSET}, chaos = on", "earlier")]
    [InlineData("\n  ${?FORMS_UNSET}", "earlier")]
    [InlineData("\n  \"a\"${recoverkv.node}", "aa")]
    [InlineData("${?FORMS_UNSET} ${?FORMS_UNSET_TOO}", "earlier")]
    [InlineData("${?FORMS_UNSET}${?FORMS_SET}", "value")]
    [InlineData("\"\"${?FORMS_UNSET}\"b\"", "b")]
    [InlineData("a/${?FORMS_UNSET}/b", "a//b")]
    [InlineData("${?recoverkv.node}", "a")]
    [InlineData("\"${FORMS_SET}\"", "${FORMS_SET}")]
    public void Substitutions_read_the_environment(string value, string expected) =>
        Assert.Equal(expected, With($"chaos-secret = {value}").ChaosSecret);

    [Theory]
    [InlineData("FORMS_SET = file\nrecoverkv.chaos-secret = ${FORMS_SET}", "file")]
    [InlineData("x = ${?FORMS_UNSET}\nrecoverkv.chaos-secret = ${?x}", "earlier")]
    [InlineData("x = default\nx = ${?FORMS_UNSET}\nrecoverkv.chaos-secret = ${x}", "default")]
    [InlineData("x = default\nx = ${?FORMS_SET}\nrecoverkv { chaos-secret: ${x} }", "value")]
    [InlineData("x\n{\n y = 1\n}\nz = ${x}\nrecoverkv.chaos-secret = ${z.y}", "1")]
    [InlineData("recoverkv { chaos-secret = ${?FORMS_UNSET} }", "earlier")]
    public void Keys_of_the_file_come_before_the_environment(string text, string expected) =>
        Assert.Equal(expected, Load($"{Minimal}\n{text}", []).ChaosSecret);

    [Theory]
    [InlineData("[${?FORMS_UNSET}, \"a@127.0.0.1:\"${FORMS_PORT}, ${?FORMS_UNSET}]")]
    [InlineData("[\n ${recoverkv.node}\"@127.0.0.1:\"${FORMS_PORT}\n ${?FORMS_UNSET}\n]")]
    [InlineData("[\"a@127.0.0.1:4052\"] ${?FORMS_UNSET}")]
    public void List_items_take_substitutions(string list) =>
        Assert.Equal("a@127.0.0.1:4052", Assert.Single(With($"members = {list}").Members).ToString());

    [Theory]
    [InlineData("data = ${FORMS_UNSET}", "Line 8: FORMS_UNSET is neither a key of the configuration nor a variable")]
    [InlineData("data = ${FORMS_UNSET:-x}", "expected a substitution such as ${NAME} or ${?NAME}")]
    [InlineData("${FORMS_SET} = 1", "a substitution is allowed only in a value")]
    public void A_substitution_that_cannot_be_resolved_is_refused(string line, string message) => Assert.Contains(
        message, Assert.Throws<InvalidSettingsException>(() => With(line)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("${FORMS_SET}", "value")]
    [InlineData("a:\"${FORMS_SET}${?FORMS_UNSET}#", "a:\"value#")]
    [InlineData("${?FORMS_UNSET}", "earlier")]
    [InlineData("\"${FORMS_SET}\"", "${FORMS_SET}")]
    [InlineData("$a${", "$a${")]
    [InlineData("", "")]
    public void The_command_line_takes_variables(string value, string expected) =>
        Assert.Equal(expected, Load(Minimal, [$"recoverkv.chaos-secret={value}"]).ChaosSecret);

    [Theory]
    [InlineData("tls { mode = on }", "tls.mode", "recoverkv.tls.mode")]
    [InlineData("durability = os", "durability", "recoverkv.durability")]
    [InlineData("tls = on", "tls", "recoverkv.tls")]
    [InlineData("akka { chaos = on }", "akka.chaos", "recoverkv.chaos")]
    [InlineData("RecoverKV { chaos = on }", "RecoverKV.chaos", "recoverkv.chaos")]
    [InlineData("tls { key = k, mode = on }\nrecoverkv.tls.key = ${tls.key}", "tls.mode", "recoverkv.tls.mode")]
    public void A_setting_outside_the_block_is_refused(string text, string found, string right)
    {
        var message = Assert.Throws<InvalidSettingsException>(() => Load($"{Minimal}\n{text}", [])).Message;
        Assert.StartsWith($"{found} is outside the recoverkv block", message, StringComparison.Ordinal);
        Assert.Contains($"as {right},", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("durability = os\nrecoverkv.durability = ${durability}")]
    [InlineData("batch { requests = 5 }\nrecoverkv { durability = os, batch = ${batch} }")]
    [InlineData("log.file = x\nother { data = y }\nakka.loglevel = INFO\nrecoverkv.durability = os")]
    public void Other_keys_and_sources_of_substitutions_may_be_outside(string text) =>
        Assert.Equal(Durability.Os, Load($"{Minimal}\n{text}", []).Durability);

    [Fact]
    public void A_program_that_embeds_a_node_may_have_keys_with_the_same_names() =>
        Assert.False(NodeSettings.Load(NodeSettings.Parse($"{Minimal}\nchaos = on")).Chaos);

    [Fact]
    public void Paths_start_in_the_home_directory()
    {
        var home = Environment.GetFolderPath(
            Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify);
        var settings = With("data = ~/kv\ntls { certificate = \"~/c\", key = \"~/k\", authority = \"~\" }");
        Assert.Equal(
            [Path.Combine(home, "kv"), Path.Combine(home, "c"), Path.Combine(home, "k"), home],
            [settings.Data, settings.Tls.Certificate, settings.Tls.Key, settings.Tls.Authority]);
        Assert.Empty(settings.Warnings);
        Assert.Equal(Path.GetFullPath("~kv/~"), With("data = ~kv/~").Data);
    }

    private static NodeSettings Load(string text, string[] settings) =>
        NodeConfig.Of(text, settings, Variables.GetValueOrDefault);

    private static NodeSettings With(string line) => Load($"{Minimal}\nrecoverkv {{\n{line}\n}}", []);
}
