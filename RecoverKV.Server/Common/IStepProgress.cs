namespace RecoverKV.Server.Common;

/// <summary>Where an import or a restore reports to the operator.</summary>
internal interface IStepProgress
{
    /// <summary>Shows the current step, and how much of it is done, from 0 to 1. Thread-safe.</summary>
    void Show(string step, double share);

    /// <summary>Runs work, and shows how many of its keys are done.</summary>
    Task<T> CountAsync<T>(long total, Func<long> done, Func<Task<T>> work);

    /// <summary>Prints a line that stays. Thread-safe.</summary>
    void Report(string message);
}
