using RecoverKV.Host;
using RecoverKV.Host.Commands.Data;

namespace RecoverKV.Specs.Archive;

public sealed class PastedTimeSpec
{
    private static readonly DateTimeOffset Moment = new(2026, 3, 1, 14, 30, 0, TimeSpan.Zero);
    private static readonly DateTimeOffset Now = Moment.AddMinutes(10);

    [Theory]
    [InlineData("2026-03-01T14:30:00Z", 0)]
    [InlineData("2026-03-01t14:30z", 0)]
    [InlineData("2026-03-01T15:30+01:00", 0)]
    [InlineData("2026-03-01 15:30 +1:00", 0)]
    [InlineData("Sun Mar  1 14:30:00 UTC 2026", 0)]
    [InlineData("Sun Mar  1 03:30:00 PM CET 2026", 0)]
    [InlineData("Sun 01 Mar 2026 09:30:00 AM EST", 0)]
    [InlineData("Mon 02 Mar 2026 12:30:00 AM AEST", 0)]
    [InlineData("Sun Mar  1 11:30:00 -03 2026", 0)]
    [InlineData("Sun Mar  1 20:15:00 +0545 2026", 0)]
    [InlineData("Sun, 01 Mar 2026 15:30:00 +0100", 0)]
    [InlineData("Sunday 01 March 2026 02:30:00\u202fPM GMT", 0)]
    [InlineData("Sun 2026-03-01 15:30:00 CET", 0)]
    [InlineData("2026-03-01T15:30:00+0100", 0)]
    [InlineData("2026-03-01 20:00:00 +0530 IST", 0)]
    [InlineData("2026-03-01 11:30:00 -0300 -03", 0)]
    [InlineData("2026-03-01 15:30:00 +0100 +0100", 0)]
    [InlineData("2026-03-01 11:00:00-03:30", 0)]
    [InlineData(" \"2026-03-01 14:30:00+00\"\n", 0)]
    [InlineData("@1772375400", 0)]
    [InlineData("10m", 0)]
    [InlineData("10m ago", 0)]
    [InlineData("2026-03-01T14:30:00.123Z", 123)]
    [InlineData("2026-03-01T15:30:00,123000000+01:00", 123)]
    [InlineData("2026-03-01 14:30:00.123000009 +0000 UTC m=+0.000012345", 123)]
    [InlineData("2026-03-01 14:30:00.123000+00:00", 123)]
    [InlineData("2026-03-01 15:30:00.123+01", 123)]
    [InlineData("2026-03-01 14:30:00.123 UTC", 123)]
    [InlineData("Sun Mar 01 14:30:00.123 2026 UTC", 123)]
    [InlineData("1772375400.123", 123)]
    [InlineData("1772375400123000", 123)]
    public void A_time_is_read_as_programs_print_it(string text, int milliseconds) =>
        Assert.Equal(Moment.AddMilliseconds(milliseconds), PastedTime.Parse(text, Now));

    [Theory]
    [InlineData("Mar 01 14:30:00", "no year and no time zone")]
    [InlineData("2026-03-01 14:30:00,123", "no time zone")]
    [InlineData("2026/03/01 14:30:00", "no time zone")]
    [InlineData("Sun Mar  1 14:30:00 2026", "no time zone")]
    [InlineData("2026-03-01", "no time of day")]
    [InlineData("Sun Mar  1 08:30:00 CST 2026", "-06:00 or -05:00 or +08:00")]
    [InlineData("2026-03-01 14:30 XYZ", "unknown time zone XYZ")]
    [InlineData("01/03/2026 14:30 UTC", "the day or the month")]
    [InlineData("Mon 2026-03-01 14:30 UTC", "is a Sunday")]
    [InlineData("2026-02-30 14:30Z", "does not exist")]
    [InlineData("2026-03-01 14:30 PM UTC", "does not exist")]
    [InlineData("2026-03-01 14:30+25", "does not exist")]
    [InlineData("2026-03-01 14:30 +01 +02", "expected a time")]
    [InlineData("2026030114", "in the future")]
    [InlineData("mar 04 nov 2025 14:30:00 -03", "expected a time")]
    [InlineData("mar 02 dic 2025 14:30:00 -03", "expected a time")]
    [InlineData("yesterday", "expected a time")]
    public void Nothing_is_guessed(string text, string cause) =>
        Assert.Contains(cause, Assert.Throws<UsageException>(() => PastedTime.Parse(text, Now)).Message);
}
