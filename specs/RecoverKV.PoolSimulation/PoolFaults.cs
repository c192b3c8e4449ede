namespace RecoverKV.PoolSimulation;

/// <summary>Lets a fault strike at any step of I/O. Most end after seconds, and some last.</summary>
internal sealed class PoolFaults(World world)
{
    private int _stepsLeft;

    /// <summary>The process of the operator's command.</summary>
    public VirtualProcess? Client { get; set; }

    /// <summary>Sets the step at which the next fault strikes; 0 for none.</summary>
    public void Arm(int steps) => _stepsLeft = steps;

    public void Step(Machine machine)
    {
        if (--_stepsLeft == 0) world.Process.After(0, () => Strike(machine));
    }

    public void Strike(Machine stepping)
    {
        var random = world.Random;
        var machine = random.OneOf(stepping, world.Root.Leader ?? stepping, random.Pick(world.Machines));
        var kind = random.Below(20);
        if (kind >= 17 || random.Chance(0.3)) Client?.Kill();
        if (random.Chance(0.2)) Arm(random.Between(1, 40));
        if (kind is 15 or 16) world.Root.Elect();
        if (kind >= 15) return;
        if (kind < 10) machine.Kill();
        else if (kind == 10 && (machine.IsSpare || world.Members.Length > 1)) machine.Wipe();
        else Partition(machine, true);
        world.Process.After(random.Between(4.0, random.OneOf(5, 10, 40, 250)), () => Heal(machine));
    }

    public void Heal(Machine machine)
    {
        if (machine.IsCutOff) Partition(machine, false);
        machine.Start();
    }

    private void Partition(Machine machine, bool isCut)
    {
        machine.IsCutOff = isCut;
        world.Disturb($"{machine.Name} is {(isCut ? "cut off" : "connected")}");
    }
}
